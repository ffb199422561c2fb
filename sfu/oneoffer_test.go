package sfu_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// offerByHand has a peer connect and offer an SDP, whose mids 0 to tracks-1 are its tracks.
func offerByHand(t *testing.T, p *sfu.Peer, sdp string, tracks int) {
	t.Helper()
	asked := make(chan struct{}, 10)
	p.Attach(func(event []byte) {
		if strings.Contains(string(event), "offerData") {
			asked <- struct{}{}
		}
	})
	say := func(event string) {
		if err := p.Receive([]byte(event)); err != nil {
			t.Fatal(err)
		}
	}
	say(`{"type":"connect","data":{"metadata":{}}}`)
	say(`{"type":"custom","data":{"type":"renegotiateTracks"}}`)
	wait.For(t, "the server requests an offer", func() bool { return len(asked) > 0 })
	var ids []string
	for mid := range tracks {
		ids = append(ids, fmt.Sprintf(`"%d":"t%[1]d"`, mid))
	}
	say(fmt.Sprintf(`{"type":"custom","data":{"type":"sdpOffer","data":{"sdpOffer":{"type":"offer","sdp":%q},"midToTrackId":{%s},"trackIdToTrackMetadata":{}}}}`, sdp, strings.Join(ids, ",")))
}

// TestTracksBeyondTheLimit: on the peer socket, only the tracks beyond the limit are refused.
func TestTracksBeyondTheLimit(t *testing.T) {
	var added atomic.Int64
	p, err := sfupeer.NewLab(t).Room(sfu.RoomOptions{Events: func(e sfu.Event) {
		if _, ok := e.(sfu.TrackAdded); ok {
			added.Add(1)
		}
	}}).AddPeer(sfu.PeerOptions{ID: "a"})
	if err != nil {
		t.Fatal(err)
	}
	group, lines := "", ""
	for mid := range 65 {
		group += fmt.Sprint(" ", mid)
		lines += fmt.Sprintf("m=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:%d\r\na=sendonly\r\na=rtpmap:111 opus/48000/2\r\n", mid)
	}
	offerByHand(t, p, "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\na=group:BUNDLE"+group+"\r\na=ice-ufrag:user\r\na=ice-pwd:password\r\n"+
		"a=fingerprint:sha-256 "+strings.Repeat("AB:", 31)+"AB\r\n"+lines, 65)
	wait.For(t, "64 tracks are published", func() bool { return added.Load() == 64 })
}
