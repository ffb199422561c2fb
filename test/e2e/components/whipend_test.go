//go:build e2e

package components

// How WHIP and WHEP sessions end, and how OBS starts and stops them.

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// Only a DTLS close_notify makes Pion close a connection. Without one, it would fail.
func TestDeletedPeerGetsCloseNotifyAndItsKeyIsLogged(t *testing.T) {
	t.Parallel()
	n := start(t)
	room := n.room("stage")
	studio := n.person(room)
	key := n.streamKey(room, studio.id)
	encoder := n.startOBS(room, key, "white")
	n.playWHEP(room).shows(white)
	n.do(http.MethodDelete, "/room/"+room+"/peer/"+studio.id, "", http.StatusNoContent)
	testkit.Within(t, limit, "the encoder closes", func() bool { return encoder.ConnectionState() == webrtc.PeerConnectionStateClosed })

	for bearer, reason := range map[string]string{key: "Peer does not exist", key[:len(key)-4]: "Invalid token"} {
		n.send(http.MethodPost, n.API+"/whip/"+room, bearer, "application/sdp", encoder.offer)
		n.WaitLog(t, limit, "room_id="+room+".*"+reason+".*refused a WHIP or WHEP request")
	}
	if strings.Contains(n.Log(), key[:len(key)-4]) {
		t.Error("the key is in the log")
	}
}

// A close_notify would block ffmpeg's muxer, so that it never reaches its own timeout.
func TestFFmpegDoesNotHangWhenItsPeerIsDeleted(t *testing.T) {
	t.Parallel()
	n := start(t)
	room := n.room("stage")
	studio := n.person(room)
	command := whipCommand(t, n.API+"/whip/"+room, studio.token, "white", "-progress pipe:2")
	encoder := testkit.Start(t, testkit.Command{Path: command.Path, Args: command.Args[1:]})
	n.playWHEP(room).shows(white)
	n.do(http.MethodDelete, "/room/"+room+"/peer/"+studio.id, "", http.StatusNoContent)
	positions := func() int { return len(slices.Compact(encoder.Matches(`out_time_us=\d+`))) }
	before := positions()
	testkit.Within(t, limit, "ffmpeg continues or exits", func() bool { return positions() > before+4 || encoder.Exited() })
}

// obs is a Pion connection that signals as the obs-webrtc plugin of OBS 30 does. Neither Debian 12
// nor conda-forge has that version.
type obs struct {
	*webrtc.PeerConnection
	offer, session string
	stop           func()
}

// obsOffer has ICE and DTLS attributes at session level, no candidates, no header extensions and no RTX.
func obsOffer(pion string, audio, video webrtc.SSRC) string {
	line := func(name string) string { return regexp.MustCompile("a=" + name + ":[^\r]+").FindString(pion) }
	section := func(kind string, mid, payloadType int, ssrc webrtc.SSRC) string {
		return fmt.Sprintf("m=%s 9 UDP/TLS/RTP/SAVPF %d\nc=IN IP4 0.0.0.0\na=mid:%d\na=sendonly\n"+
			"a=ssrc:%[4]d cname:obs\na=ssrc:%[4]d msid:obs obs-%[1]s\na=msid:obs obs-%[1]s\na=rtcp-mux", kind, payloadType, mid, ssrc)
	}
	return strings.ReplaceAll(strings.Join([]string{
		"v=0", "o=rtc 1 0 IN IP4 127.0.0.1", "s=-", "t=0 0", "a=group:BUNDLE 0 1", "a=group:LS 0 1", "a=msid-semantic:WMS *",
		"a=setup:actpass", line("ice-ufrag"), line("ice-pwd"), "a=ice-options:ice2,trickle", line("fingerprint"),
		section("audio", 0, 111, audio), "a=rtpmap:111 OPUS/48000/2", "a=fmtp:111 minptime=10;maxaveragebitrate=96000;stereo=1;sprop-stereo=1;useinbandfec=1",
		section("video", 1, 96, video), "a=rtpmap:96 H264/90000", "a=rtcp-fb:96 nack", "a=rtcp-fb:96 nack pli", "a=rtcp-fb:96 goog-remb",
		"a=fmtp:96 profile-level-id=42e01f;packetization-mode=1;level-asymmetry-allowed=1", "",
	}, "\n"), "\n", "\r\n")
}

// startOBS publishes High profile video of one colour, which OBS declares as Constrained Baseline.
func (n *node) startOBS(room, key, colour string) *obs {
	t := n.t
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	o := &obs{PeerConnection: sfupeer.NewConnection(t, "H264")}
	var tracks []*webrtc.TrackLocalStaticSample
	var ssrcs []webrtc.SSRC
	for _, codec := range []string{webrtc.MimeTypeOpus, webrtc.MimeTypeH264} {
		track, err := webrtc.NewTrackLocalStaticSample(webrtc.RTPCodecCapability{MimeType: codec}, codec[:5], "obs")
		must(err)
		sender, err := o.AddTrack(track)
		must(err)
		tracks, ssrcs = append(tracks, track), append(ssrcs, sender.GetParameters().Encodings[0].SSRC)
	}
	client := sfupeer.WHIP{Token: key, Rewrite: func(offer string) string { return obsOffer(offer, ssrcs[0], ssrcs[1]) }}
	session, err := client.Connect(n.API+"/whip/"+room, o.PeerConnection)
	must(err)
	o.offer = session.Offer
	o.session = session.URL
	// OBS does not resolve a relative reference: it replaces the whole path.
	if location := session.Header.Get("Location"); !strings.HasPrefix(location, "http") && !strings.HasPrefix(location, "/") {
		t.Fatalf("OBS would not find the session at %q", location)
	}
	o.stop = sendClip(t, tracks[0], tracks[1], colour)
	return o
}

// sendClip repeats silence and one second of video.
func sendClip(t *testing.T, audio, video *webrtc.TrackLocalStaticSample, colour string) (stop func()) {
	const frameTime, startCode = 40 * time.Millisecond, "\x00\x00\x01"
	var frames [][]byte
	units := accessunit.NewAnnexB(strings.NewReader(tool(t, "ffmpeg", strings.Fields("-f lavfi -i color="+colour+":size=160x120:d=1 -c:v libx264 -bf 0 -f h264 -")...)))
	for unit, err := units.Next(); err == nil; unit, err = units.Next() {
		frames = append(frames, append([]byte(startCode), bytes.Join(unit, []byte(startCode))...))
	}
	done := make(chan struct{})
	var sending sync.WaitGroup
	sending.Go(func() {
		for n := 0; ; n++ {
			select {
			case <-done:
				return
			case <-time.After(frameTime): // writes fail once the connection is closed
				_ = audio.WriteSample(media.Sample{Data: []byte{0xf8, 0xff, 0xfe}, Duration: frameTime})
				_ = video.WriteSample(media.Sample{Data: frames[n%len(frames)], Duration: frameTime})
			}
		}
	})
	stop = sync.OnceFunc(func() {
		close(done)
		sending.Wait()
	})
	t.Cleanup(stop)
	return stop
}

// To stop, OBS closes its connection and then sends DELETE, for which it accepts only 200.
func TestOBSStopsAndStartsAgain(t *testing.T) {
	t.Parallel()
	n := start(t)
	room := n.room("stage")
	key := n.streamKey(room, n.person(room).id)
	encoder := n.startOBS(room, key, "white")
	player := n.playWHEP(room)
	player.shows(white)
	encoder.stop()
	_ = encoder.Close()
	if response, text := n.send(http.MethodDelete, encoder.session, key, "", ""); response.StatusCode != http.StatusOK {
		t.Fatalf("DELETE %s: %d %s", encoder.session, response.StatusCode, text)
	}
	n.startOBS(room, key, "black")
	player.shows(black)
	v := n.viewer(room)
	testkit.Within(t, limit, "a peer receives audio", func() bool { return v.seen("audio") > 10 })
}
