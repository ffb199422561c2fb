//go:build e2e

package components

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// person is a peer with its token.
type person struct{ id, token string }

func (n *node) person(room string) person {
	n.t.Helper()
	var added struct {
		Data struct {
			Token string
			Peer  struct{ ID string }
		}
	}
	if err := json.Unmarshal([]byte(n.do(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`, http.StatusCreated)), &added); err != nil {
		n.t.Fatal(err)
	}
	return person{added.Data.Peer.ID, added.Data.Token}
}

// send makes a request of WHIP or WHEP.
func (n *node) send(method, to, token, kind, body string) (*http.Response, string) {
	n.t.Helper()
	answer, text, err := sfupeer.WHIP{Token: token}.Do(method, to, kind, body)
	if err != nil {
		n.t.Fatal(err)
	}
	return answer, text
}

// offer connects with one offer, and returns where the session is.
func (n *node) offer(pc *webrtc.PeerConnection, path, token string) string {
	n.t.Helper()
	session, err := sfupeer.WHIP{Token: token}.Connect(n.API+path, pc)
	if err != nil {
		n.t.Fatal(err)
	}
	if !strings.Contains(session.Header.Get("Link"), `rel="ice-server"`) {
		n.t.Fatalf("%s names no ICE server: %v", path, session.Header)
	}
	return session.URL
}

// TestEncodersAndPlayers: an encoder publishes by WHIP, a player watches by WHEP, and both are
// peers like all others, until they end their session or are heard of no more.
func TestEncodersAndPlayers(t *testing.T) {
	t.Parallel()
	n := start(t)
	room := n.MustPostRoom(t, `{"roomId":"a-stage"}`).ID
	at := url.PathEscape(room)
	studio, fan := n.person(at), n.person(at)
	v := n.viewer(at)

	encoder := sfupeer.NewConnection(t)
	var sources []*webrtc.TrackLocalStaticSample
	for mime, clock := range map[string]uint32{webrtc.MimeTypeVP8: 90000, webrtc.MimeTypeOpus: 48000} {
		source, err := webrtc.NewTrackLocalStaticSample(webrtc.RTPCodecCapability{MimeType: mime, ClockRate: clock}, mime, "obs")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := encoder.AddTransceiverFromTrack(source, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly}); err != nil {
			t.Fatal(err)
		}
		sources = append(sources, source)
	}
	session := n.offer(encoder, "/whip/"+at, studio.token)
	stop := make(chan struct{})
	defer close(stop)
	go func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
				for _, source := range sources {
					_ = source.WriteSample(media.Sample{Data: make([]byte, 200), Duration: 20 * time.Millisecond}) // a key frame, to VP8
				}
			}
		}
	}()
	testkit.Within(t, limit, "a peer sees and hears the encoder", func() bool { return v.seen("video") > 20 && v.seen("audio") > 20 })

	player := sfupeer.NewConnection(t)
	var packets atomic.Int64
	player.OnTrack(func(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
		for {
			if _, _, err := track.ReadRTP(); err != nil {
				return
			}
			packets.Add(1)
		}
	})
	for _, kind := range []webrtc.RTPCodecType{webrtc.RTPCodecTypeVideo, webrtc.RTPCodecTypeAudio} {
		if _, err := player.AddTransceiverFromKind(kind, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionRecvonly}); err != nil {
			t.Fatal(err)
		}
	}
	n.offer(player, "/whep/"+at+"?origin="+studio.id, fan.token)
	testkit.Within(t, limit, "the player gets packets", func() bool { return packets.Load() > 50 })

	for _, c := range []struct {
		method, path, token, kind string
		status                    int
	}{
		{http.MethodPost, "/whip/" + at, studio.token, "application/sdp", http.StatusBadRequest},
		{http.MethodPost, "/whip/" + at, studio.token, "text/plain", http.StatusUnsupportedMediaType},
		{http.MethodPost, "/whip/" + at, "forged", "application/sdp", http.StatusUnauthorized},
		{http.MethodPost, "/whip/elsewhere", studio.token, "application/sdp", http.StatusUnauthorized},
		{http.MethodDelete, "/whip/" + at + "/" + studio.id, fan.token, "", http.StatusUnauthorized},
		{http.MethodPatch, "/whip/" + at + "/" + studio.id, studio.token, "application/trickle-ice-sdpfrag", http.StatusNoContent},
		{http.MethodGet, "/whip/" + at, studio.token, "", http.StatusNoContent},
		{http.MethodOptions, "/whip/" + at, "", "", http.StatusNoContent},
		{http.MethodPut, "/whip/" + at, studio.token, "", http.StatusMethodNotAllowed},
	} {
		if answer, text := n.send(c.method, n.API+c.path, c.token, c.kind, "v=0\r\n"); answer.StatusCode != c.status {
			t.Errorf("%s %s: %d %s, want %d", c.method, c.path, answer.StatusCode, text, c.status)
		}
	}
	if answer, text := n.send(http.MethodDelete, session, studio.token, "", ""); answer.StatusCode != http.StatusOK {
		t.Errorf("end: %d %s", answer.StatusCode, text)
	}
	connected := func(id string) bool {
		var shown struct {
			Data struct{ Peers []struct{ ID, Status string } }
		}
		_ = json.Unmarshal([]byte(n.do(http.MethodGet, "/room/"+at, "", http.StatusOK)), &shown)
		for _, p := range shown.Data.Peers {
			if p.ID == id {
				return p.Status == "connected"
			}
		}
		return false
	}
	testkit.Within(t, limit, "the encoder is gone", func() bool { return !connected(studio.id) })
	if !connected(fan.id) {
		t.Error("the player is gone, too")
	}
	_ = player.Close() // without a word to the server
	testkit.Within(t, limit, "a player that vanished is gone", func() bool { return !connected(fan.id) })
}
