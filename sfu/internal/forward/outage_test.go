package forward

import (
	"testing"
	"time"

	psrtp "github.com/pion/srtp/v3"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// Pion decrypts all that arrives, and refuses an index that it has seen.
func TestStreamsAreDecryptableAfterAnOutage(t *testing.T) {
	for name, tt := range map[string]struct {
		lost, skipped int
		hasRoute      bool // while packets are skipped, so they are the publisher's loss
		moves         bool
	}{
		"consent expires":              {lost: 9000, skipped: 27000},
		"a short time without a route": {lost: 100, skipped: 1000},
		"a fast stream within consent": {lost: 40000},
		"the publisher loses too":      {lost: 9000, skipped: 27000, hasRoute: true},
		"the largest jump":             {lost: 15000, skipped: maxGap - 1, hasRoute: true},
		"moves during the outage":      {lost: 40000, moves: true},
	} {
		for kind, codecName := range map[Kind]string{Audio: "opus", Video: "VP8"} {
			t.Run(name+"/"+codecName, func(t *testing.T) {
				s, keys, n := newSubscriber(t, kind, codecName), testKeys(t), 0
				var err error
				s.srtp, err = psrtp.CreateContext(keys.Key, keys.Salt, psrtp.ProtectionProfileAeadAes128Gcm, psrtp.SRTPReplayProtection(64))
				if err != nil {
					t.Fatal(err)
				}
				s.rewrite.last = 1<<16 + 60000 // the outage crosses a rollover
				next := func(silence time.Duration) *rtp.Packet {
					if n%500 == 0 {
						s.watchOutage(int64(silence), true)
					}
					s.now += ms
					n++
					return s.packet(n, uint32(90*n), true, vp8Payload((n-1)%100, true, 8))
				}
				flows := func() {
					t.Helper()
					s.watchOutage(0, true)
					var received []uint16
					for range 1000 {
						if p := s.deliver(0, next(0)); p != nil {
							received = append(received, p.SequenceNumber)
						}
					}
					if len(received) < 900 {
						t.Fatalf("%d of 1000 packets have arrived", len(received))
					}
					if kind == Video && len(s.nack(received[len(received)-1])) == 0 {
						t.Error("no retransmission")
					}
				}
				flows()
				var void transport.Batch
				for i := range tt.lost {
					p := next(time.Minute)
					void.Begin(&transport.Route{})
					s.fill(0, s.track.variants[0].take([]*rtp.Packet{p}), &void)
					p.Release()
					if tt.moves && i%5000 == 0 {
						successor := testDownTrack(t, s.track)
						successor.rtx, successor.repair.stream = s.rtx, s.repair.stream
						successor.inherit(Inheritance{s.supersede(s.now), s.track.lineage + 1, s.now}, s.now)
						s.downTrack = successor
					}
				}
				s.watchOutage(int64(time.Minute), tt.hasRoute)
				n += tt.skipped
				last := s.rewrite.last
				flows()
				if used := s.rewrite.last - last; !tt.hasRoute && used > 1000 {
					t.Errorf("1000 packets have used %d numbers", used)
				}
			})
		}
	}
}
