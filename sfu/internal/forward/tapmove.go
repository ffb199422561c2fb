package forward

import (
	"cmp"
	"slices"
	"time"
)

// A publisher's move ends its tracks on every node, and new ones with the same lineage replace them.
// Those have the same packet numbers, so a Tap continues with its next packet, as a downTrack does.

// tapMove is what a Tap needs to continue. Tap.mu guards it.
type tapMove struct {
	highest  uint64    // the newest packet of the current stretch
	deadline time.Time // of the wait for the next track; zero: the tap does not wait
	ended    int64     // when the last move did; 0: there was none
}

// Waiting has the taps of one publisher's retired tracks. The lock of the room guards it.
type Waiting struct{ taps []*Tap }

// Retire is Close for a track that may be replaced. The taps that continue then wait.
func (w *Waiting) Retire(t *Track) {
	for _, s := range *t.subs.Load() {
		if p, ok := s.(*Tap); ok && p.options.Continue {
			t.Unsubscribe(p)
			p.await()
			w.taps = append(w.taps, p)
		}
	}
	t.close()
}

// Continue gives each tap the track of its lineage, and ends the others. A publisher that has moved
// announces all its tracks at once.
func (w *Waiting) Continue(tracks []*Track, now int64) {
	for _, p := range w.taps {
		old := p.Track()
		at := slices.IndexFunc(tracks, func(t *Track) bool {
			return t.lineage == old.lineage && t.Kind() == old.Kind() && len(t.variants) == len(old.variants)
		})
		if at < 0 || !p.continueOn(tracks[at], now) {
			p.Ended()
		}
	}
	w.taps = nil
}

func (p *Tap) await() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.move.deadline = time.Now().Add(time.Duration(seamlessLimit))
	p.signal() // Read must note the deadline
}

// Finished reports whether the tap gets no further packets. Any goroutine may call it.
func (p *Tap) Finished() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.isFinished()
}

// isFinished is called with p.mu held.
func (p *Tap) isFinished() bool {
	return p.finished || !p.move.deadline.IsZero() && !time.Now().Before(p.move.deadline)
}

// continueOn takes the packets that a track of this node has already, and asks for those of a remote one.
func (p *Tap) continueOn(t *Track, now int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.isFinished() || !t.Subscribe(p) {
		return false
	}
	p.track.Store(t)
	p.move.deadline, p.move.ended = time.Time{}, now
	defer t.demand()
	if p.variant == none {
		return true
	}
	variant, from, at := p.variant, p.move.highest+1, time.Now()
	if t.Kind() == Video { // the last ones may have holes, which the new node has had repaired
		from = max(p.first, from-min(from, repairMargin))
	}
	t.variants[variant].needFrom(from)
	history := t.variants[variant].history
	newest := history.Newest()
	for n := max(from, newest+1-min(newest, uint64(history.Size()))); n <= newest; n++ {
		if packet := history.Get(n); packet != nil {
			p.take(variant, packet, at)
			packet.Release()
		}
	}
	p.signal()
	return true
}

// followMove requests the video packets that are missing soon after a move, because neither node may have
// noticed their loss. It takes how long the reader waits for a packet, and returns how long it waits in all.
func (p *Tap) followMove(wait time.Duration) time.Duration {
	p.mu.Lock()
	move, now := p.move, p.newest
	p.mu.Unlock()
	if !move.deadline.IsZero() {
		left := max(time.Until(move.deadline), 1)
		return min(cmp.Or(wait, left), left)
	}
	if t := p.Track(); wait > 0 && move.ended != 0 && now-move.ended < backfillPeriod && t.Kind() == Video {
		t.variants[p.held[0].variant.index].fetch(p.missing(), now)
	}
	return wait
}

// missing lists the packets that the held ones wait for.
func (p *Tap) missing() (numbers []uint64) {
	next := p.next
	for _, t := range p.held {
		for ; t.stretch == p.reading && next < t.packet.Extended && len(numbers) < maxFetched; next++ {
			numbers = append(numbers, next)
		}
		next = t.packet.Extended + 1
	}
	return numbers
}
