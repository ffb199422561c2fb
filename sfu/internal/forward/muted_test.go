package forward

import (
	"testing"

	prtp "github.com/pion/rtp"

	"github.com/fjord-media/fjord/sfu/transport"
)

// blanks returns the blank packets of so many ticks.
func (s *subscriber) blanks(ticks int) (got []*prtp.Packet) {
	for range ticks {
		got = append(got, s.receive(func(out *transport.Batch) { s.writeBlank(s.now, out) })...)
		s.now += 100 * ms
	}
	return got
}

func TestBlankPacketsAndMediaAreOneStream(t *testing.T) {
	for name, c := range map[string]struct {
		TrackInfo
		blank string
	}{
		"audio":           {TrackInfo{Kind: Audio, Codec: "opus"}, opusSilence},
		"encrypted audio": {TrackInfo{Kind: Audio, Codec: "opus", Encrypted: true}, ""},
		"video":           {TrackInfo{Kind: Video, Codec: "VP8"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			old, next := newSubscriber(t, c.Kind, c.Codec), newSubscriber(t, c.Kind, c.Codec)
			old.track.config.Encrypted, next.track.config.Encrypted = c.Encrypted, c.Encrypted
			got := old.blanks(6)
			next.now = old.now
			next.inherit(old.Supersede(old.now), old.now)
			got = append(append(got, old.blanks(6)...), next.blanks(100)...)
			if len(got) != blankPackets || string(got[0].Payload) != c.blank {
				t.Fatalf("got %v", got)
			}
			next.choice.pending = 0
			got = append(got, next.deliver(0, next.packet(500, 1<<31, true, vp8Payload(0, true, 50))))
			if next.deliver(0, next.packet(499, 1<<31, true, vp8Payload(0, true, 50))) != nil {
				t.Error("a late packet has taken the number of a blank one")
			}
			for i, p := range got[1:] {
				if step := p.Timestamp - got[i].Timestamp; p.SequenceNumber != got[i].SequenceNumber+1 || step == 0 || step > 10*90000 {
					t.Fatalf("%v follows %v", p, got[i])
				}
			}
		})
	}
}

func TestNoBlankPacketAfterMedia(t *testing.T) {
	s := newSubscriber(t, Audio, "opus")
	if s.deliver(0, s.packet(1, 0, false, opus(1))) == nil || len(s.blanks(10)) > 0 {
		t.Error("a blank packet would take the number of the publisher's next one")
	}
}
