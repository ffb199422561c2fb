package forward

import (
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/feedback"
)

// lineCount is how well a stream gets over a client's line, for statistics. It is
// written with each receiver report, not with each packet.
type lineCount struct {
	lost   atomic.Int64 // packets that did not arrive when they were first sent
	jitter atomic.Int64 // ns
}

// tell moves what did not come of a source to the statistics of its variant.
// Retransmissions hide from users that a line loses packets, but not from operators.
func (s *source) tell(m *Meter) {
	t := s.line.track.track.Load()
	if t == nil {
		return
	}
	expected, received := s.reception.Counts()
	lost := expected - (received - s.repeats)
	line := &t.variants[s.variant].line
	line.lost.Add(lost - s.told)
	line.jitter.Store(int64(s.reception.Jitter()))
	m.count(&m.uplink, expected-s.counted, lost-s.told)
	s.told, s.counted = lost, expected
}

// measure takes the round trip that a client's report tells of, which arrived at a
// monotonic time.
func (d *downlink) measure(r rtcp.ReceptionReport, arrival int64) {
	t := d.transport.Load()
	if t == nil {
		return
	}
	sample, ok := feedback.RoundTrip(r, time.Now().Add(time.Duration(arrival-t.Now())))
	if !ok {
		return
	}
	d.link.meter.roundTrip(sample)
	smooth := time.Duration(d.roundTrip.Load())
	if smooth == 0 {
		smooth = sample
	}
	d.roundTrip.Store(int64(smooth + (sample-smooth)/8)) // as in RFC 6298 §2
}
