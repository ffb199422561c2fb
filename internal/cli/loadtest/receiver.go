package loadtest

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/pion/interceptor/pkg/twcc"

	"github.com/fjord-media/fjord/sfu/feedback"
)

const (
	// Pion decrypts the first packets of a stream, and then one of so many. The number is prime,
	// so that the sample covers each position in a frame.
	sampledFirst = 40
	sampled      = 17

	maxHoles = 1000 // of a stream
)

// counts are the totals of one subscriber, or of all.
type counts struct {
	arrivals                 int64 // RTP packets of any kind
	packets, bytes           int64 // of media, each packet once
	lost                     int64 // gaps in the sequence numbers that nothing has filled
	repaired                 int64
	frames                   int64 // of audio and video
	videoFrames, lowerFrames int64
	rtcp                     int64 // datagrams sent
}

func (c *counts) add(o counts) {
	c.arrivals += o.arrivals
	c.packets += o.packets
	c.bytes += o.bytes
	c.lost += o.lost
	c.repaired += o.repaired
	c.frames += o.frames
	c.videoFrames += o.videoFrames
	c.lowerFrames += o.lowerFrames
	c.rtcp += o.rtcp
}

func (c *counts) audioFrames() int64 { return c.frames - c.videoFrames }

// receiver is the RTP receiver of a subscriber. It works on headers alone, which makes a client
// cheaper than the server. It has no clock and no lock; times count from the client's start.
type receiver struct {
	counts
	negotiated negotiated
	loss       float64
	random     *rand.Rand
	streams    []*stream
	transport  *twcc.Recorder
	rtxCount   int
	nackDue    bool // a gap is new
	nextREMB   time.Duration
	lastMedia  time.Duration
}

// stream is one SSRC of audio or video.
type stream struct {
	feedback.Reception
	video      bool
	lower      bool // its newest decrypted packet was not of the top layer
	decrypted  bool
	highest    uint64 // extended sequence number
	count      int
	holes      []hole // oldest first
	nextReport time.Duration
}

// hole is a missing packet.
type hole struct {
	number uint16
	since  time.Duration
	nacks  int
}

func newReceiver(loss float64, seed uint64) receiver {
	return receiver{loss: loss, random: rand.New(rand.NewPCG(seed, 1)), transport: twcc.NewRecorder(reporterSSRC)}
}

// restart forgets the streams of an earlier connection, and keeps the totals.
func (r *receiver) restart() {
	r.streams, r.transport = nil, twcc.NewRecorder(reporterSSRC)
}

func (r *receiver) find(ssrc uint32) *stream {
	for _, s := range r.streams {
		if s.SSRC == ssrc {
			return s
		}
	}
	return nil
}

// arrived counts or loses a packet. It reports whether Pion must decrypt it, and whether its delay counts.
func (r *receiver) arrived(p *packet, at time.Duration) (decrypt, sample bool) {
	if r.loss > 0 && r.random.Float64() < r.loss {
		return false, false
	}
	r.arrivals++
	if id := r.negotiated.transportID; id != 0 {
		if x := p.GetExtension(id); len(x) >= 2 {
			r.transport.Record(p.SSRC, uint16(x[0])<<8|uint16(x[1]), at.Microseconds())
		}
	}
	kind := r.negotiated.kinds[p.PayloadType]
	switch kind {
	case 0: // it has overtaken the answer
		return true, false
	case rtxPayload: // the original sequence number is encrypted; the sample keeps SRTP's rollover counter right
		r.rtxCount++
		return r.rtxCount%sampled == 1 || slices.ContainsFunc(r.streams, (*stream).awaitsRepair), false
	}
	s := r.find(p.SSRC)
	if s == nil {
		s = &stream{SSRC: p.SSRC, ClockRate: 48000, highest: uint64(p.SequenceNumber) - 1}
		if kind == videoPayload {
			s.video, s.ClockRate = true, 90000
		}
		r.streams = append(r.streams, s)
	}
	step := int(int16(p.SequenceNumber - uint16(s.highest)))
	if step <= 0 {
		r.fill(s, p)
		return false, false
	}
	for back := min(step-1, maxHoles-len(s.holes)); back > 0; back-- {
		s.holes = append(s.holes, hole{number: p.SequenceNumber - uint16(back), since: at})
		r.nackDue = r.nackDue || s.video
	}
	r.lost, r.lastMedia = r.lost+int64(step-1), at
	s.highest += uint64(step)
	s.Arrived(s.highest, p.Timestamp, int64(at))
	r.deliver(s, p)
	s.count++
	sample = s.count <= sampledFirst || s.count%sampled == 0
	// Pion hands over a retransmission only after the next packet of the stream.
	return sample || s.awaitsRepair() || s.lower, sample
}

func (s *stream) awaitsRepair() bool { return s.video && len(s.holes) > 0 }

// fill counts a late or retransmitted packet, unless it is a duplicate.
func (r *receiver) fill(s *stream, p *packet) {
	i := slices.IndexFunc(s.holes, func(h hole) bool { return h.number == p.SequenceNumber })
	if i < 0 {
		return
	}
	if s.holes[i].nacks > 0 {
		r.repaired++
	}
	s.holes = slices.Delete(s.holes, i, i+1)
	r.lost--
	r.deliver(s, p)
}

func (r *receiver) deliver(s *stream, p *packet) {
	if p.onlyPadding() {
		return
	}
	r.packets++
	r.bytes += int64(p.size)
	if !s.video || p.Marker {
		r.frames++
	}
	if s.video && p.Marker {
		r.videoFrames++
		if s.lower {
			r.lowerFrames++
		}
	}
}
