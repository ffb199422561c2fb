package forward

import (
	"iter"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/srtp"
)

// Flow counts packets of media; bytes are those of whole SRTP packets without
// UDP and IP. Retransmissions are not among what was sent.
type Flow struct {
	Packets, Bytes int64
	Lost           int64 // of the packets, those that did not arrive when they were first sent
}

// Add counts another flow, too.
func (f *Flow) Add(o Flow) {
	f.Packets += o.Packets
	f.Bytes += o.Bytes
	f.Lost += o.Lost
}

// PublishedStats is one variant of a track that the endpoint publishes.
type PublishedStats struct {
	Track            string
	RID              string // "" without simulcast
	Kind             Kind
	Codec            string
	Metadata         any
	Flow             Flow // packets by their numbers: those that were lost count
	KeyFrames        int64
	KeyFrameRequests int64
	Bitrate          int // bit/s that arrive at present
	Active           bool
	Jitter           time.Duration // of arrival (RFC 3550 §6.4.1)
}

// ReceivedStats is a track of another endpoint that this one gets.
type ReceivedStats struct {
	Track   string
	Owner   string // the publishing endpoint
	Kind    Kind
	Variant string // RID of what is sent at present; "" before the first packet
	Flow    Flow
	Jitter  time.Duration // as the receiver reports it
}

const (
	// maxStep is the largest step of sequence numbers between two readings: more is another stream.
	maxStep = 1 << 20
	// headerBytes is the fixed header plus the extension with the transport-wide sequence number.
	headerBytes = 12 + 8
)

// Counter makes running totals from readings of the packet path's counters. One goroutine at a time
// may use it.
type Counter struct {
	ups   map[*Variant]*upCount
	downs map[*downTrack]*downCount
	total Totals
}

// Totals sums up all tracks that a Counter has read.
type Totals struct {
	Received, Sent              Flow
	KeyFrames, KeyFrameRequests int64
}

// NewCounter returns a Counter at zero.
func NewCounter() *Counter {
	return &Counter{ups: map[*Variant]*upCount{}, downs: map[*downTrack]*downCount{}}
}

// Totals are those of the readings so far.
func (m *Counter) Totals() Totals { return m.total }

// Received reads each subscription of a track by a client.
func (m *Counter) Received(t *Track) iter.Seq2[*Link, ReceivedStats] {
	return func(yield func(*Link, ReceivedStats) bool) {
		for _, sink := range *t.subs.Load() {
			if d, ok := sink.(*downTrack); ok && !yield(d.link, m.received(d)) {
				return
			}
		}
	}
}

// upCount is the running total of a variant.
type upCount struct {
	newest, key uint64 // extended sequence numbers
	requested   int64
	lost        int64
	flow        Flow
	keyFrames   int64
	requests    int64
	seen        bool // at the newest reading
}

// downCount is the running total of a subscription.
type downCount struct {
	packets, octets uint32
	lost            int64
	flow            Flow
	seen            bool
}

// Forget drops what was not seen, and has the rest be seen again.
func (m *Counter) Forget() {
	for v, c := range m.ups {
		if !c.seen {
			delete(m.ups, v)
		}
		c.seen = false
	}
	for d, c := range m.downs {
		if !c.seen {
			delete(m.downs, d)
		}
		c.seen = false
	}
}

// Published reads the variants of a track. interval is the time since the previous reading.
func (m *Counter) Published(t *Track, interval time.Duration) []PublishedStats {
	list := make([]PublishedStats, 0, len(t.variants))
	for _, v := range t.variants {
		c := m.up(v, interval)
		p := PublishedStats{
			Track: t.id, Kind: t.Kind(), Codec: t.config.Codec, Metadata: t.Metadata(),
			Flow: c.flow, KeyFrames: c.keyFrames, KeyFrameRequests: c.requests, Bitrate: v.Measured(), Active: v.Active(),
			Jitter: time.Duration(v.line.jitter.Load()),
		}
		if t.Simulcast() {
			p.RID = v.rid
		}
		list = append(list, p)
	}
	return list
}

// up reads a variant.
func (m *Counter) up(v *Variant, interval time.Duration) *upCount {
	newest, requested := v.history.Newest(), v.requested.Load()
	key, _, hasKey := v.history.Key()
	c, known := m.ups[v]
	if !known {
		c = &upCount{newest: newest}
		m.ups[v] = c
	}
	c.seen = true
	var flow Flow
	if step := newest - c.newest; c.newest != 0 && newest > c.newest && step < maxStep {
		flow.Packets = int64(step)
	}
	flow.Bytes = int64(float64(v.Measured())/8*interval.Seconds()) + flow.Packets*srtp.Overhead
	c.newest = newest
	lost := v.line.lost.Load()
	flow.Lost, c.lost = lost-c.lost, lost
	c.flow.Add(flow)
	m.total.Received.Add(flow)
	if hasKey && key != c.key {
		c.key = key
		c.keyFrames++
		m.total.KeyFrames++
	}
	if requested != c.requested {
		c.requested = requested
		c.requests++
		m.total.KeyFrameRequests++
	}
	return c
}

// received reads a subscription.
func (m *Counter) received(d *downTrack) ReceivedStats {
	packets, octets := d.packets.Load(), d.octets.Load()
	d.mu.Lock()
	current := d.choice.current
	d.mu.Unlock()
	c, known := m.downs[d]
	if !known {
		c = &downCount{}
		m.downs[d] = c
	}
	c.seen = true
	step := int64(packets - c.packets) // the counters wrap
	lost := d.line.lost.Load()
	flow := Flow{Packets: step, Bytes: int64(octets-c.octets) + step*(headerBytes+srtp.Overhead), Lost: lost - c.lost}
	c.packets, c.octets, c.lost = packets, octets, lost
	c.flow.Add(flow)
	m.total.Sent.Add(flow)
	stats := ReceivedStats{Track: d.track.id, Owner: d.track.owner, Kind: d.track.Kind(), Flow: c.flow, Jitter: time.Duration(d.line.jitter.Load())}
	if current != none {
		stats.Variant = d.track.variants[current].rid
	}
	return stats
}
