package sfu

import (
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// SetAfterFunc replaces the timer for the warning about a client without media.
func (e *Engine) SetAfterFunc(after func(time.Duration, func()) func()) {
	e.connections.AfterFunc = func(d time.Duration, _ func(error), fn func()) func() { return after(d, fn) }
}

// Allocations is how many TURN allocations there are.
func (e *Engine) Allocations() int { return e.socket.Turn().Allocations() }

// PanicInSignalling has the peer's mailbox panic.
func (p *Peer) PanicInSignalling() { p.box.Post(func() { panic("signalling") }) }

// Stall keeps the peer from doing anything until resume is called.
func (p *Peer) Stall() (resume func()) {
	wait := make(chan struct{})
	p.box.Post(func() { <-wait })
	return func() { close(wait) }
}

// private reaches a field of the packet path, which has no API for breaking it.
func private[T any](pointer any, path ...string) *T {
	v := reflect.ValueOf(pointer).Elem()
	for _, name := range path {
		v = v.FieldByName(name)
	}
	return reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Interface().(*T)
}

// SetJoinBudget empties or fills a track's budget for the keyframes of joining subscribers.
func SetJoinBudget(t *Track, full bool) {
	mu, spentTo := private[sync.Mutex](t, "joins", "mu"), private[int64](t, "joins", "spentTo")
	mu.Lock()
	defer mu.Unlock()
	*spentTo = 1 << 62
	if full {
		*spentTo = 0
	}
}

// DefersJoin reports whether a request waits for that budget.
func DefersJoin(t *Track) bool { return private[atomic.Uint32](t, "joins", "wanted").Load() != 0 }

// PanicInForwarding has the next packet for the peer panic, in a stream whose segment index is out of
// range. It changes only guarded state, because the packet path reads constant fields without the lock.
func (p *Peer) PanicInForwarding() {
	p.box.Post(func() {
		stream, _ := p.session.connection.Link().Subscribe(forward.Subscription{Track: p.room.tracksExcept(p.id)[0], SSRC: 1, Paused: true})
		mu := private[sync.Mutex](stream, "mu")
		mu.Lock()
		*private[int](stream, "rewrite", "count") = 2
		mu.Unlock()
		stream.SetPaused(false)
	})
}

// PanicInMedia has the peer's media goroutine panic at its next tick.
func (p *Peer) PanicInMedia() {
	p.box.Post(func() {
		broken, inputs := &forward.UpTrack{}, forward.NewInputs()
		broken.SetTrack(&Track{})
		inputs.Add(broken, jsep.Line{Mid: "x"}, jsep.Codec{}, 0)
		p.session.connection.Link().Receive(inputs)
	})
}

// AddDialect makes a dialect available to PeerOptions.Dialect.
func (e *Engine) AddDialect(name string, f dialect.Factory) { e.dialects[name] = f }

// SetAudience acts as a dialect that has subscription permissions.
func (p *Peer) SetAudience(track string, a *forward.Audience) {
	p.box.Post(func() { p.session.connection.Publisher().SetAudience(track, a) })
}

// SetAudience replaces who may receive a track.
func (m *Member) SetAudience(track string, a *forward.Audience) { m.setAudience(track, a) }

// TrackIDs lists all tracks of the room.
func (r *Room) TrackIDs() (ids []string) {
	for _, t := range r.tracksExcept("") {
		ids = append(ids, t.ID())
	}
	return ids
}
