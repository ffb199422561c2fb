package forward

import (
	"context"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// TapOptions say how patient a Tap is.
type TapOptions struct {
	// Packets are kept at most while nobody reads. When there are more, all of them are
	// dropped, up to the next key frame.
	Packets int
	// Reorder is how long a packet is waited for that may still come, repeated.
	Reorder time.Duration
	// Since, unless it is 0, begins with the packets that have arrived from then on (Member.Now)
	// and are still kept for retransmission.
	Since int64
	// Continue makes the tap follow a publisher that moves to another node. It then reads the track that
	// replaces its own, from the next packet on. It waits a second for that track, and otherwise ends.
	Continue bool
}

// Tap takes the media of a track out of the room: the best variant that arrives or the one that
// Prefer names, in order, from a key frame on. It is a Sink that never delays the publisher.
type Tap struct {
	track      atomic.Pointer[Track] // replaced under mu
	options    TapOptions
	wake       chan struct{} // has a value when there is something to read
	overflowed atomic.Bool

	mu       sync.Mutex
	queue    []tapped
	variant  int // that is read; none: nothing yet
	stretch  int // counts beginnings, so that older packets are known
	first    uint64
	blocked  bool // until the next key frame
	newest   int64
	finished bool
	enough   int // the rank that Prefer has named; none: the best

	usesCache bool // see UseCache
	move      tapMove

	// of the reader
	held    []tapped // in order, not returned yet
	given   []Media
	reading int    // stretch
	next    uint64 // number
	broken  bool   // a packet is lost, and no key frame has come since
	fresh   bool   // so is the next packet that is returned
	sampler sampler
	skipped skipped
}

// skipped is the latest range of packets that the reader has stopped waiting for.
type skipped struct {
	from, to uint64
	until    time.Time // when TapOptions.Reorder would have ended the wait
}

func (s skipped) covers(number uint64) bool { return s.from <= number && number < s.to }

// tapped is a packet on its way to the reader.
type tapped struct {
	packet  *rtp.Packet
	variant *Variant
	stretch int
	at      time.Time
	arrival int64 // see Media
}

// Media is a packet as a Tap returns it.
type Media struct {
	Packet *rtp.Packet // valid until the next Read
	// Sampled is when it was sampled, in the node's monotonic nanoseconds: one clock for
	// sound and picture.
	Sampled int64
	// Arrival is that of the packet, or the end of its publisher's move if the packet has waited for that.
	Arrival int64
	// Reported says that Sampled comes from the publisher's reports, not from the packet's arrival.
	Reported bool
	// Fresh says that packets are missing before it, or that it is of another stream. A
	// picture goes on with a key frame then.
	Fresh bool
	// Late marks a packet that is out of order: it arrived after Skip, but within TapOptions.Reorder.
	Late bool
	// RID names the packet's variant, unless it is Late.
	RID string
}

// Tap subscribes to the track. Close ends it.
func (t *Track) Tap(o TapOptions) *Tap {
	p := &Tap{options: o, wake: make(chan struct{}, 1), variant: none, enough: none}
	p.track.Store(t)
	p.mu.Lock() // what is forwarded from now on follows the backlog
	defer p.mu.Unlock()
	if p.finished = !t.Subscribe(p); !p.finished && o.Since != 0 {
		p.takeBacklog()
	}
	if t.Kind() == Audio { // video waits for the relay's next round, because Prefer may follow
		t.demand()
	}
	return p
}

// takeBacklog queues the packets from before the subscription. Forward may repeat the newest.
func (p *Tap) takeBacklog() {
	variant := p.best()
	if variant == none {
		return
	}
	history, at := p.Track().variants[variant].history, time.Now()
	newest := history.Newest()
	for n := newest + 1 - min(newest, uint64(history.Size())); n <= newest; n++ {
		packet := history.Get(n)
		if packet == nil {
			continue
		}
		if packet.Arrival >= p.options.Since {
			p.newest = max(p.newest, packet.Arrival)
			p.take(variant, packet, at)
		}
		packet.Release()
	}
}

// CountDropped adds packets that the reader could not use to the node's metrics.
func (p *Tap) CountDropped(packets int) { p.Track().tally.Unread.Add(int64(packets)) }

// Track is where the media comes from. With TapOptions.Continue it changes before the room announces the new track.
func (p *Tap) Track() *Track { return p.track.Load() }

// Forward implements Sink.
func (p *Tap) Forward(variant int, batch []*rtp.Packet) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.finished || len(batch) == 0 {
		return
	}
	p.newest = batch[len(batch)-1].Arrival
	wanted := p.best()
	if wanted != p.variant && wanted != none {
		p.Track().variants[wanted].RequestKeyFrame(p.newest)
	}
	if variant != p.variant && variant != wanted {
		return
	}
	at := time.Now()
	if p.usesCache && p.variant == none {
		p.takeCache(variant, at)
	}
	for _, packet := range batch {
		p.take(variant, packet, at)
	}
	p.signal()
}

// take queues a packet, if the reader can do something with it.
func (p *Tap) take(variant int, packet *rtp.Packet, at time.Time) {
	switch {
	case variant == p.variant && packet.Extended < p.first:
		return // from before it began
	case variant == p.variant && !p.blocked && rtp.Epoch(packet.Extended) == rtp.Epoch(p.first):
	case packet.Frame.KeyFrame:
		p.variant, p.first, p.blocked = variant, packet.Extended, false
		p.stretch++
	default:
		if variant == p.variant { // of another stream, or behind a gap
			p.blocked = true
			p.Track().variants[variant].RequestKeyFrame(packet.Arrival)
		}
		return
	}
	if len(p.queue) >= max(p.options.Packets, 1) {
		p.drop()
		if !packet.Frame.KeyFrame {
			return
		}
		p.first, p.blocked = packet.Extended, false
		p.stretch++
	}
	packet.Retain()
	if packet.Extended == p.first || packet.Extended > p.move.highest {
		p.move.highest = packet.Extended
	}
	p.queue = append(p.queue, tapped{packet, p.Track().variants[variant], p.stretch, at, max(packet.Arrival, p.move.ended)})
}

// drop empties the queue: the reader is too slow.
func (p *Tap) drop() {
	p.overflowed.Store(true)
	p.Track().tally.Unread.Add(int64(len(p.queue)))
	for _, t := range p.queue {
		t.packet.Release()
	}
	clear(p.queue)
	p.queue, p.blocked = p.queue[:0], true
	p.Track().variants[p.variant].RequestKeyFrame(p.newest)
}

// Overflowed reports whether the tap has dropped its queue since the last call.
func (p *Tap) Overflowed() bool { return p.overflowed.Load() && p.overflowed.Swap(false) }

func (p *Tap) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// Ended implements Sink.
func (p *Tap) Ended() {
	p.mu.Lock()
	p.finished = true
	p.mu.Unlock()
	p.signal()
}

// RequestKeyFrame asks the publisher for a key frame of what is read, not more than twice
// a second.
func (p *Tap) RequestKeyFrame() {
	p.mu.Lock()
	variant, now := p.variant, p.newest
	p.mu.Unlock()
	if variant != none {
		p.Track().variants[variant].RequestKeyFrame(now)
	}
}

// Close ends the subscription. Only the reader calls it.
func (p *Tap) Close() {
	p.mu.Lock()
	p.finished = true
	queue := p.queue
	p.queue = nil
	p.mu.Unlock()
	p.Track().Unsubscribe(p) // a finished tap keeps its track
	for _, t := range slices.Concat(queue, p.held) {
		t.packet.Release()
	}
	p.held = nil
	p.release()
}

func (p *Tap) release() {
	for i := range p.given {
		p.given[i].Packet.Release()
	}
	clear(p.given)
	p.given = p.given[:0]
}

// Read waits for media. It returns io.EOF when the track is over, and the error of the
// context.
func (p *Tap) Read(ctx context.Context) ([]Media, error) {
	for {
		media, wait, err := p.poll()
		if len(media) > 0 || err != nil {
			return media, err
		}
		var overdue <-chan time.Time
		if wait > 0 {
			overdue = time.After(wait)
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-p.wake:
		case <-overdue:
		}
	}
}

// Poll is Read without waiting: it may return no media.
func (p *Tap) Poll() ([]Media, error) {
	media, _, err := p.poll()
	return media, err
}

// Blocked returns the timestamp of the first packet that the last Poll has held back behind a missing one.
func (p *Tap) Blocked() (timestamp uint32, ok bool) {
	if len(p.held) == 0 {
		return 0, false
	}
	return p.held[0].packet.Timestamp, true
}

// Skip makes the next Poll continue with the packet that Blocked has reported.
func (p *Tap) Skip() {
	first := p.held[0]
	p.skipped = skipped{p.next, first.packet.Extended, first.at.Add(p.options.Reorder)}
}

// poll also returns how long a missing packet or track is still waited for, or 0.
func (p *Tap) poll() (media []Media, wait time.Duration, err error) {
	p.release()
	finished := p.collect()
	if wait = p.sort(finished); finished && len(p.given) == 0 {
		return nil, 0, io.EOF
	}
	return p.given, p.followMove(wait), nil
}

// collect puts what is new in its place. It reports whether the track is over.
func (p *Tap) collect() (finished bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.queue {
		if n := t.packet.Extended; t.stretch == p.reading && n < p.next && p.skipped.covers(n) && t.at.Before(p.skipped.until) {
			p.given = append(p.given, Media{Packet: t.packet, Arrival: t.arrival, Late: true})
			continue
		}
		if t.stretch < p.reading || t.stretch == p.reading && t.packet.Extended < p.next {
			t.packet.Release() // too late
			continue
		}
		at := len(p.held)
		for at > 0 && t.before(p.held[at-1]) {
			at--
		}
		if at > 0 && !p.held[at-1].before(t) {
			t.packet.Release() // a duplicate
			continue
		}
		p.held = slices.Insert(p.held, at, t)
	}
	clear(p.queue)
	p.queue = p.queue[:0]
	return p.isFinished()
}

func (t tapped) before(o tapped) bool {
	return t.stretch < o.stretch || t.stretch == o.stretch && t.packet.Extended < o.packet.Extended
}

// sort moves what is complete to given. It says how long to wait for a missing packet, if
// one is.
func (p *Tap) sort(finished bool) (wait time.Duration) {
	done := 0
	defer func() { p.held = slices.Delete(p.held, 0, done) }()
	for _, t := range p.held {
		fresh := t.stretch != p.reading
		if fresh {
			p.skipped = skipped{}
		} else if t.packet.Extended != p.next {
			if wait = p.options.Reorder - time.Since(t.at); wait > 0 && !finished && !p.skipped.covers(p.next) {
				return wait
			}
			fresh, p.broken = true, p.broken || p.Track().Kind() == Video
		}
		done++
		p.reading, p.next = t.stretch, t.packet.Extended+1
		if p.fresh = p.fresh || fresh; p.broken && !t.packet.Frame.KeyFrame {
			t.variant.RequestKeyFrame(t.packet.Arrival)
			t.packet.Release()
			p.CountDropped(1)
			continue
		}
		p.broken = false
		if len(t.packet.Payload()) == 0 { // padding, by which a browser looks for bandwidth
			t.packet.Release()
			continue
		}
		sampled, reported := p.sampled(t)
		p.given = append(p.given, Media{Packet: t.packet, Arrival: t.arrival, Sampled: sampled, Reported: reported, Fresh: p.fresh, RID: t.variant.rid})
		p.fresh = false
	}
	return 0
}

// sampled is when a packet was sampled: by the publisher's reports, until there is one by
// its arrival.
func (p *Tap) sampled(t tapped) (at int64, reported bool) {
	if at, ok := t.variant.sampledAt(t.packet.Extended, t.packet.Timestamp); ok {
		return at, true
	}
	if p.fresh {
		p.sampler = sampler{}
	}
	return p.sampler.sampled(t.packet.Timestamp, p.Track().config.ClockRate, t.packet.Arrival), false
}
