package connection_test

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/testpeer"
)

// The second track reuses the m-line of the first.
func TestEncryptedTrackIsAnsweredWithoutRED(t *testing.T) {
	c := joined(t, connection.Profile{})
	sdp := strings.Replace(testpeer.Offer("first", "sendonly opus"), "SAVPF 111\r\n", "SAVPF 111 63\r\na=rtpmap:63 red/48000/2\r\na=fmtp:63 111/111\r\n", 1)
	for _, track := range []connection.OfferedTrack{{ID: "open"}, {ID: "secret", Encrypted: true, Audience: &forward.Audience{}}} {
		n, err := c.Connection().Negotiate(connection.Offer{SDP: sdp, Tracks: map[string]connection.OfferedTrack{"0": track}}, c.Subscriptions())
		if err != nil {
			t.Fatal(err)
		}
		answer, err := c.Connection().Answer(n)
		if err != nil || strings.Contains(answer.SDP, "red/") == track.Encrypted || !strings.Contains(answer.SDP, "111 nack") {
			t.Fatalf("%s: %v\n%s", track.ID, err, answer.SDP)
		}
		c.Connection().Publish(n)
		if got := forward.Describe(c.Published[track.ID]); got.Encrypted != track.Encrypted || got.Audience != track.Audience {
			t.Errorf("published %+v", got)
		}
	}
}
