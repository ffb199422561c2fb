package room

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/statestore"
)

// A room is persistent if its Config says so, or implicitly while an invitation or a stream key for it
// is valid. A persistent room returns after a restart.

// retention is why a room is persistent, apart from its Config and its peers' stream keys.
type retention struct {
	until       time.Time // when the last invitation expires
	recreatable bool
}

// retentionDue is the timer of the last invitation.
type retentionDue struct{}

func (s *state) persistent() bool {
	return s.config.Persistent || time.Now().Before(s.retention.until) ||
		slices.ContainsFunc(s.members, func(m *member) bool { return m.keyed })
}

func (r *roomActor) applyRetain(a Retain) error {
	if r.entry.local.stopped.Load() { // StopAll has decided which rooms it keeps
		return ErrUnreachable
	}
	if a.Peer != "" {
		m := r.state.member(a.Peer)
		if m == nil {
			return ErrPeerNotFound
		}
		m.keyed = true
		r.unsaved.peer(m)
	}
	if a.Until.After(r.state.retention.until) {
		r.state.retention.until = a.Until
	}
	r.unsaved.header = true
	if !r.entry.stored.Load() {
		r.beginSaving()
	}
	return nil
}

// armRetention has the room check whether it is still persistent when its last invitation expires.
func (r *roomActor) armRetention(self *actor.Self) {
	left := time.Until(r.state.retention.until)
	if !r.retentionArmed && left > 0 {
		r.retentionArmed = true
		self.SendAfter(left, retentionDue{})
	}
}

func (r *roomActor) applyRecreate(a Recreate) error {
	if !r.state.retention.recreatable && !r.entry.isPart {
		return ErrExists
	}
	for i, c := range r.state.components {
		r.state.components[i].Properties = asReplaceable(c.Properties)
		r.unsaved.components = true
	}
	if !r.entry.isPart { // the replica has the options and the peers
		r.reconfigure(a.Config)
	}
	r.publish()
	return nil
}

func (r *roomActor) reconfigure(cfg Config) {
	cfg.RoomID = r.entry.id
	if r.entry.startedMedia() != nil { // its clients have negotiated the codec
		cfg.VideoCodec = r.state.config.VideoCodec
	}
	r.state.config = cfg
	r.state.retention.recreatable = false
	r.unsaved.header = true
	r.entry.local.webhookChanged(r.entry.id, cfg.Webhook())
	for i, m := range r.state.members {
		m.leftOver = r.state.peers[i].Status != Connected
	}
}

// restartTimers follows a Recreate, which may have changed the timeouts.
func (r *roomActor) restartTimers(self *actor.Self) {
	r.purge.disarm()
	r.armPeerless(self, time.Now())
	for i, m := range r.state.members {
		r.state.timers[i].disarm()
		if r.state.peers[i].Status != Connected {
			r.armPeer(self, m, time.Now())
		}
	}
}

// AwaitStored returns the result of a request once the room's changes are on disk, and otherwise
// ErrNotStored. That includes a refusal: the retry of a deletion gets "not found", which clients take
// for success. It does not wait for a room that is not persistent.
func AwaitStored(ctx context.Context, store *statestore.Store, table statestore.Table, id ID, result error) error {
	err := store.Await(ctx, table, string(id))
	if err != nil {
		return fmt.Errorf("%w%s", ErrNotStored, strings.TrimPrefix(err.Error(), ErrNotStored.Error()))
	}
	return result
}

func (l *Local) acknowledge(ctx context.Context, id ID, result error) error {
	return AwaitStored(ctx, l.store, statestore.Rooms, id, result)
}

// change is ask for a request that changes what is stored of a room. With ErrNotStored it also
// returns the room's result.
func (l *Local) change(ctx context.Context, id ID, msg any) (any, error) {
	v, err := l.ask(ctx, id, msg)
	return v, l.acknowledge(ctx, id, err)
}
