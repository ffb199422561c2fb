//go:build e2e

package components

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// audioOffer has so many audio tracks.
func audioOffer(tracks int) string {
	group, lines := "", ""
	for mid := range tracks {
		group += fmt.Sprint(" ", mid)
		lines += fmt.Sprintf("m=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:%d\r\na=sendrecv\r\na=rtpmap:111 opus/48000/2\r\n", mid)
	}
	return "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\na=group:BUNDLE" + group + "\r\na=ice-ufrag:user\r\na=ice-pwd:0123456789012345678901\r\n" +
		"a=fingerprint:sha-256 " + strings.Repeat("AB:", 31) + "AB\r\n" + lines
}

// TestBadOffersKeepThePeer: after a bad offer or a failed handshake, the same token still works.
func TestBadOffersKeepThePeer(t *testing.T) {
	t.Parallel()
	for _, routing := range []string{"off", "spanning"} {
		t.Run(routing, func(t *testing.T) {
			t.Parallel()
			n := &node{t: t, resources: t.TempDir(), env: map[string]string{"FJ_ROOM_ROUTING": routing}}
			n.restart()
			room := n.room("stage")
			p, good := n.person(room), audioOffer(1)
			for _, c := range []struct{ paths, offer, reason string }{
				{"whip whep", "", "it is empty"},
				{"whip whep", `{"sdp":"v=0"}`, "malformed offer"},
				{"whip whep", audioOffer(0), "no m-line"},
				{"whip whep", strings.Replace(good, "ice-ufrag", "x", 1), "ice-ufrag"},
				{"whip whep", strings.Replace(good, "sha-256", "sha-1", 1), "fingerprint"},
				{"whip whep", strings.Replace(good, "sendrecv", "inactive", 1), "no audio or video m-line"},
				{"whip whep", audioOffer(513), "at most 512"},
				{"whip whep", good + "a=x:" + strings.Repeat("<", 200<<10) + "\r\n", "not SDP"},
				{"whip", audioOffer(65), "65 tracks, at most 64"},
			} {
				for path := range strings.FieldsSeq(c.paths) {
					response, text := n.send(http.MethodPost, n.API+"/"+path+"/"+room, p.token, "application/sdp", c.offer)
					if response.StatusCode != http.StatusBadRequest || !strings.Contains(text, c.reason) {
						t.Errorf("%s, want %s: %d %s", path, c.reason, response.StatusCode, text)
					}
				}
			}
			whip := n.API + "/whip/" + room
			if response, text := n.send(http.MethodPost, whip, p.token, "application/sdp", strings.Repeat("x", 256<<10+1)); response.StatusCode != http.StatusRequestEntityTooLarge || !strings.Contains(text, "256 KiB") {
				t.Errorf("too large: %d %s", response.StatusCode, text)
			}

			// The certificate is not that of the offer, so the DTLS handshake fails.
			encoder := sfupeer.NewConnection(t)
			if _, err := encoder.AddTransceiverFromKind(webrtc.RTPCodecTypeAudio); err != nil {
				t.Fatal(err)
			}
			forger := sfupeer.WHIP{Token: p.token, Rewrite: func(offer string) string {
				return regexp.MustCompile(`sha-256 \S+`).ReplaceAllString(offer, "sha-256 "+strings.Repeat("AB:", 31)+"AB")
			}}
			if _, err := forger.Connect(whip, encoder); err != nil {
				t.Fatal(err)
			}
			n.WaitLog(t, limit, "media connection failed")
			shows := func(text string, times int) func() bool {
				return func() bool {
					return strings.Count(n.do(http.MethodGet, "/room/"+room, "", http.StatusOK), text) == times
				}
			}
			testkit.Within(t, limit, "the peer is disconnected", shows(`"status":"disconnected"`, 1))

			if response, text := n.send(http.MethodPost, whip, p.token, "application/sdp", audioOffer(64)); response.StatusCode != http.StatusCreated {
				t.Fatalf("64 tracks: %d %s", response.StatusCode, text)
			}
			testkit.Within(t, limit, "all tracks are published", shows(`"type":"audio"`, 64))
		})
	}
}
