//go:build e2e

package components

// WHIP with ffmpeg as the encoder. A WHEP player's video is decoded, and judged by its brightness.

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/pion/rtp/codecs"
	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media/samplebuilder"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

func whipCommand(t *testing.T, url, token, colour, options string) *exec.Cmd {
	t.Helper()
	return exec.CommandContext(t.Context(), testkit.WHIPFFmpeg(t), strings.Fields("-v error -nostdin -re -f lavfi -i color="+colour+":size=160x120:rate=25 "+
		"-f lavfi -i sine -c:v libx264 -bf 0 -tune zerolatency -c:a libopus -ar 48000 -ac 2 -handshake_timeout 30000 "+
		options+" -f whip -authorization "+token+" "+url)...)
}

// publishWHIP runs ffmpeg until the test ends or stop is called, which sends no DELETE.
func (n *node) publishWHIP(room, token, colour, options string) (stop func()) {
	n.t.Helper()
	var output bytes.Buffer
	cmd := whipCommand(n.t, n.API+"/whip/"+room, token, colour, options)
	cmd.Stderr = &output
	if err := cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		if _ = cmd.Wait(); output.Len() > 0 {
			n.t.Logf("ffmpeg: %s", &output)
		}
	})
	n.t.Cleanup(stop)
	return stop
}

func (n *node) streamKey(room, peer string) string {
	n.t.Helper()
	return n.streamKeyWith(room, peer, "")
}

func (n *node) streamKeyWith(room, peer, options string) string {
	n.t.Helper()
	var created struct{ Data struct{ StreamKey string } }
	if err := json.Unmarshal([]byte(n.do(http.MethodPost, "/room/"+room+"/peer/"+peer+"/stream_key", options, http.StatusCreated)), &created); err != nil {
		n.t.Fatal(err)
	}
	return created.Data.StreamKey
}

// whepPlayer keeps the H.264 that it receives.
type whepPlayer struct {
	*webrtc.PeerConnection
	t              *testing.T
	session, token string

	mu     sync.Mutex
	frames [][]byte
}

func (n *node) awaitVideo(room string) {
	n.t.Helper()
	testkit.Within(n.t, limit, "the room has video", func() bool {
		return strings.Contains(n.do(http.MethodGet, "/room/"+room, "", http.StatusOK), `"type":"video"`)
	})
}

// watch subscribes to the room's video with WHEP, and returns the session's URL.
func (n *node) watch(pc *webrtc.PeerConnection, room, token string) string {
	n.t.Helper()
	n.awaitVideo(room)
	if _, err := pc.AddTransceiverFromKind(webrtc.RTPCodecTypeVideo, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly}); err != nil {
		n.t.Fatal(err)
	}
	return n.offer(pc, "/whep/"+room, token)
}

func (n *node) playWHEP(room string) *whepPlayer {
	n.t.Helper()
	return n.play(&whepPlayer{token: n.person(room).token}, room)
}

// play connects a player that has its token.
func (n *node) play(p *whepPlayer, room string) *whepPlayer {
	n.t.Helper()
	p.PeerConnection, p.t = sfupeer.NewConnection(n.t, "H264"), n.t
	p.OnTrack(func(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
		builder := samplebuilder.New(100, &codecs.H264Packet{}, 90000)
		for packet, _, err := track.ReadRTP(); err == nil; packet, _, err = track.ReadRTP() {
			builder.Push(packet)
			p.mu.Lock()
			for sample := builder.Pop(); sample != nil; sample = builder.Pop() {
				p.frames = append(p.frames, sample.Data)
			}
			p.mu.Unlock()
		}
	})
	p.session = n.watch(p.PeerConnection, room, p.token)
	return p
}

func (p *whepPlayer) received() [][]byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.frames)
}

// shows waits for more frames, until the last one has a brightness. All frames must decode.
func (p *whepPlayer) shows(brightness int) {
	p.t.Helper()
	const more, frameSize, tolerance = 10, 6, 3
	name, seen := filepath.Join(p.t.TempDir(), "video.h264"), len(p.received())
	testkit.Within(p.t, limit, "the player shows the video", func() bool {
		frames := p.received()
		if len(frames) < seen+more {
			return false
		}
		if err := os.WriteFile(name, bytes.Join(frames, nil), 0o600); err != nil {
			p.t.Fatal(err)
		}
		pixels := tool(p.t, "ffmpeg", "-i", name, "-vf", "crop=2:2", "-fps_mode", "passthrough", "-pix_fmt", "yuv420p", "-f", "rawvideo", "-")
		if seen = len(frames); len(pixels) != seen*frameSize {
			p.t.Fatalf("%d of %d frames decode", len(pixels)/frameSize, seen)
		}
		last := int(pixels[len(pixels)-frameSize])
		return brightness == anyBrightness || max(last-brightness, brightness-last) <= tolerance
	})
}

const anyBrightness, black, white = -1, 16, 235

// The encoder sends one keyframe and ignores requests, so the player begins from the cache.
func TestFFmpegPublishesWithWHIP(t *testing.T) {
	t.Parallel()
	for name, options := range map[string]string{
		"High profile, DTLS server":     "-profile:v high",
		"Baseline profile, DTLS client": "-profile:v baseline -whip_flags dtls_active",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := start(t)
			room := n.room("stage")
			n.publishWHIP(room, n.person(room).token, "white", options+" -g 100000")
			n.playWHEP(room).shows(white)
			n.playWHEP(room).shows(white)
			v := n.viewer(room)
			testkit.Within(t, limit, "a peer receives audio and video", func() bool { return v.seen("audio") > 10 && v.seen("video") > 10 })
		})
	}
}

func TestPlayerFollowsAnEncoderWithAStreamKey(t *testing.T) {
	t.Parallel()
	n := start(t)
	room := n.room("stage")
	studio := n.person(room)
	key := n.streamKey(room, studio.id)
	crash := n.publishWHIP(room, key, "white", "-g 25")
	player := n.playWHEP(room)
	player.shows(white)
	crash()
	n.publishWHIP(room, key, "black", "-g 25 -profile:v baseline")
	player.shows(black)

	n.do(http.MethodDelete, "/room/"+room+"/peer/"+studio.id, "", http.StatusNoContent)
	if out, err := whipCommand(t, n.API+"/whip/"+room, key, "white", "-t 1").CombinedOutput(); err == nil || !bytes.Contains(out, []byte("404")) {
		t.Errorf("with a revoked key: %v %s", err, out)
	}
}

func TestWHIPRefusesACodecThatTheRoomLacks(t *testing.T) {
	t.Parallel()
	n := start(t)
	room := n.MustPostRoom(t, `{"videoCodec":"vp8"}`).ID
	if out, err := whipCommand(t, n.API+"/whip/"+room, n.person(room).token, "white", "-t 1").CombinedOutput(); err == nil {
		t.Errorf("H.264 is accepted: %s", out)
	}
	if shown := n.do(http.MethodGet, "/room/"+room, "", http.StatusOK); strings.Contains(shown, `"type":"audio"`) {
		t.Errorf("its audio is published: %s", shown)
	}
}

func TestWHEPPlayerRestartsICE(t *testing.T) {
	t.Parallel()
	n := start(t)
	room := n.room("stage")
	n.publishWHIP(room, n.person(room).token, "white", "-g 25")
	player := n.playWHEP(room)
	player.shows(white)

	offer, err := player.CreateOffer(&webrtc.OfferOptions{ICERestart: true})
	if err != nil {
		t.Fatal(err)
	}
	answer := player.RemoteDescription().SDP
	if err := player.SetLocalDescription(offer); err != nil {
		t.Fatal(err)
	}
	ufrag, password := regexp.MustCompile(`a=ice-ufrag:\S+`), regexp.MustCompile(`a=ice-pwd:\S+`)
	response, fragment := n.send(http.MethodPatch, player.session, player.token, "application/trickle-ice-sdpfrag",
		ufrag.FindString(offer.SDP)+"\r\n"+password.FindString(offer.SDP)+"\r\n")
	if response.StatusCode != http.StatusOK || response.Header.Get("ETag") == "" || ufrag.FindString(fragment) == ufrag.FindString(answer) {
		t.Fatalf("%d %v %s", response.StatusCode, response.Header, fragment)
	}
	for _, credential := range []*regexp.Regexp{ufrag, password} {
		answer = credential.ReplaceAllLiteralString(answer, credential.FindString(fragment))
	}
	if err := player.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}); err != nil {
		t.Fatal(err)
	}
	before := len(player.received())
	testkit.Within(t, limit, "video continues", func() bool {
		return player.ICEConnectionState() == webrtc.ICEConnectionStateConnected && len(player.received()) > before+25
	})
}

func TestDocsWHIP(t *testing.T) {
	testkit.Terminal{}.Serve(t, "fjord", "127.0.0.1:5002")
	commands := testkit.Doc(t, "docs/guides/whip.md", "Publish with ffmpeg", 4)
	script := filepath.Join(t.TempDir(), "publish.sh")
	if err := os.WriteFile(script, []byte("PATH="+filepath.Dir(testkit.WHIPFFmpeg(t))+":$PATH\n"+strings.Join(commands, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	testkit.Terminal{}.Type(t, "sh -e "+script)
	n := &node{t: t, Fjord: testkit.Reach("http://localhost:5002")}
	testkit.Within(t, limit, "the room exists", func() bool {
		status, _, _ := n.Do(http.MethodGet, "/room/stage", "")
		return status == http.StatusOK
	})
	n.playWHEP("stage").shows(anyBrightness)
}

func TestDocsStreamKeysEitherPublishOrWatch(t *testing.T) {
	terminal := testkit.Terminal{}
	terminal.Serve(t, "fjord", "127.0.0.1:5002")
	n := &node{t: t, Fjord: testkit.Reach("http://localhost:5002")}
	keyOf := func(commands []string) string {
		return regexp.MustCompile(`Stream key: +(\S+)`).FindStringSubmatch(terminal.Run(t, commands[0]))[1]
	}

	encoder := keyOf(testkit.Doc(t, "docs/guides/whip.md", "Publish with OBS", 1))
	player := keyOf(testkit.Doc(t, "docs/guides/whip.md", "Play with MediaMTX", 1))
	n.do(http.MethodPatch, "/room/stage/meeting", `{"locked":true}`, http.StatusNoContent)

	n.publishWHIP("stage", encoder, "white", "-g 25")
	watching := n.play(&whepPlayer{token: player}, "stage")
	watching.shows(white)

	offer := watching.LocalDescription().SDP
	for _, c := range []struct{ path, key, offer string }{
		{"/whep/stage", encoder, offer},
		{"/whip/stage", player, strings.ReplaceAll(offer, "a=recvonly", "a=sendonly")},
	} {
		response, text := n.send(http.MethodPost, n.API+c.path, c.key, "application/sdp", c.offer)
		if response.StatusCode != http.StatusForbidden || !strings.Contains(text, "fjord stream-key") {
			t.Errorf("%s with the other key: %d %s", c.path, response.StatusCode, text)
		}
	}
	watching.shows(white)
}

func TestDocsGStreamer(t *testing.T) {
	testkit.Terminal{}.Serve(t, "fjord", "127.0.0.1:5002")
	n := &node{t: t, Fjord: testkit.Reach("http://localhost:5002")}
	room, folder := n.room("stage"), t.TempDir()
	commands := testkit.Doc(t, "docs/guides/whip.md", "Publish and play with GStreamer", 3)
	terminal := testkit.Terminal{Dir: "../../..", Env: []string{
		"KEY=" + n.streamKey(room, n.person(room).id), "TMPDIR=" + folder,
	}}
	launch := func(command string) { terminal.Type(t, strings.ReplaceAll(command, "\\\n", "")) }
	launch(commands[0])
	n.playWHEP(room).shows(anyBrightness)
	launch(commands[1] + "\n" + commands[2])
	testkit.Within(t, limit, "GStreamer decodes the test pattern", func() bool {
		video, _ := os.ReadFile(filepath.Join(folder, "stage.y4m"))
		frames := bytes.Split(video, []byte("FRAME\n"))
		return len(frames) > 30 && frames[25][0] > white-10 // its first bar
	})
}

// The camera sends a keyframe every ten seconds, and the room cannot ask for another.
func TestLateSubscriberOfACameraBeginsFromTheCache(t *testing.T) {
	t.Parallel()
	n := start(t)
	room := n.room("yard")
	source := camera.Start(t, camera.Options{GOP: 150})
	n.add(room, "rtsp", map[string]any{"sourceUri": source.URL()})
	first := n.playWHEP(room)
	for len(first.received()) < 20 { // longer than the retransmission buffer lasts
		first.shows(anyBrightness)
	}
	testkit.Within(t, limit, "a late subscriber begins with an earlier keyframe", func() bool { // retried, because the next one may be due
		earlier := first.received()
		late := n.playWHEP(room)
		late.shows(anyBrightness)
		return slices.ContainsFunc(earlier, func(frame []byte) bool { return bytes.Equal(frame, late.received()[0]) })
	})
}

// OBS numbers its layers. They are in ascending order here, which only their bitrates reveal.
func TestWHIPSimulcastWithNumberedRIDs(t *testing.T) {
	t.Parallel()
	n := start(t)
	room := n.MustPostRoom(t, "").ID
	const small, large = 100, 900
	encoder := sfupeer.NewConnection(t)
	source := &sfupeer.Source{ID: "video", Kind: "video", Codec: "VP8", RIDs: []string{"0", "1"}, Sizes: []int{small, large}}
	tasks := run.NewGroup(context.Background(), "encoder", nil)
	t.Cleanup(func() {
		source.Stop()
		_ = encoder.Close()
		_ = tasks.StopAndWait(context.Background())
	})
	if err := source.Attach(encoder, tasks); err != nil {
		t.Fatal(err)
	}
	n.offer(encoder, "/whip/"+room, n.person(room).token)
	var largeInARow atomic.Int64
	player := sfupeer.NewConnection(t)
	player.OnTrack(func(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
		for packet, _, err := track.ReadRTP(); err == nil; packet, _, err = track.ReadRTP() {
			if len(packet.Payload) > (small+large)/2 {
				largeInARow.Add(1)
			} else if len(packet.Payload) > 0 {
				largeInARow.Store(0)
			}
		}
	})
	n.watch(player, room, n.person(room).token)
	const fiveSeconds = 300 // packets
	testkit.Within(t, limit, "the subscriber stays on the large layer", func() bool { return largeInARow.Load() > fiveSeconds })
}
