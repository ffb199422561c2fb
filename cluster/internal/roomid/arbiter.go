// Package roomid makes client-given room ids unique among the media servers.
//
// Invariant: the arbiter of an id, the member that rendezvous hashing picks, lets one creation through at a
// time. Before it grants the id, it asks every media server whether the room is there or has been granted
// already. So no state must be handed over when the arbiter changes. idCheck has the rule for members that time out.
package roomid

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/directory"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
)

const reserveTries = 4

// Options of New.
type Options struct {
	Self         string
	Client       *members.Client
	Members      *members.View
	Directory    *directory.Directory
	ClaimLimit   time.Duration // of an arbiter's request to the members
	ReserveLimit time.Duration // of the request to the arbiter, which includes that
	Group        *run.Group
	Log          *slog.Logger
}

// Arbiter reserves ids for this node's creations, and decides those of other nodes.
type Arbiter struct {
	Options
	claims   *claims
	recent   recentClaims
	reserved *roomactor.Reservations
}

// New makes one.
func New(o Options) *Arbiter {
	linger := func() time.Duration { return 4 * (o.ReserveLimit + o.Members.MaxMargin()) }
	return &Arbiter{Options: o, claims: newClaims(o.Directory.Has, linger), reserved: roomactor.NewReservations(o.Directory.Has)}
}

// ArbiterOf picks the node whose hash with the id is the highest.
func ArbiterOf(id room.ID, self string, others []string) string {
	best, most := self, rendezvous(id, self)
	for _, name := range others {
		if w := rendezvous(id, name); w > most || w == most && name > best {
			best, most = name, w
		}
	}
	return best
}

// rendezvous is FNV-1a with a final mix: every node computes the same value.
func rendezvous(id room.ID, name string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id)) // never fails
	_, _ = h.Write([]byte{0})
	_, _ = h.Write([]byte(name))
	x := h.Sum64()
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	x *= 0xc4ceb9fe1a85ec53
	return x ^ x>>33
}

// reserve takes id for a creation that this node is about to start. The result
// must be closed with where the room was made. room.ErrExists when the room is
// there or being made; room.ErrUnreachable when too few members respond to decide that.
func (d *Arbiter) reserve(ctx context.Context, id room.ID) (*Reservation, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*d.ReserveLimit+4*d.Members.MaxMargin()) // enough to replace one frozen arbiter
	defer cancel()
	// The arbiter does not query a disconnected owner.
	if err := d.Directory.CheckAnnounced(ctx, id, d.ReserveLimit); err != nil {
		return nil, err
	}
	r := &Reservation{ids: d, id: id, token: string(room.NewID())}
	if d.claims.has(id) || !d.claims.begin(id, r.token) {
		return nil, fmt.Errorf("room %s: %w", id, room.ErrExists)
	}
	for range reserveTries {
		r.arbiter = ArbiterOf(id, d.Self, d.Members.Arbiters(time.Now()))
		d.claims.ask(id, r.arbiter)
		err := d.ask(ctx, r)
		switch {
		case errors.Is(err, room.ErrExists):
			d.claims.end(id, "")
			return nil, err
		case err == nil && d.claims.grant(id):
			return r, nil
		case ctx.Err() != nil:
			r.Close("")
			return nil, fmt.Errorf("reserve room %s: %w", id, room.ErrUnreachable)
		case err == nil, errors.Is(err, fishjam.ErrUndecided):
			time.Sleep(rand.N(10 * time.Millisecond)) // of two concurrent arbiters, let one win
		default:
			d.Log.Warn("arbiter of a room id does not answer", "room_id", id, "node", r.arbiter, "error", err)
			d.Members.Missed(r.arbiter, time.Now())
		}
	}
	r.Close("")
	return nil, fmt.Errorf("reserve room %s: %w", id, room.ErrUnreachable)
}

// StartReserve begins to reserve a client-given id, while something else is done. held waits
// for the outcome; of a server-made id, which is "", that is nil.
func (d *Arbiter) StartReserve(ctx context.Context, id room.ID) (held func() (*Reservation, error)) {
	if id == "" {
		return func() (*Reservation, error) { return nil, nil }
	}
	type outcome struct {
		r   *Reservation
		err error
	}
	done := make(chan outcome, 1)
	failed := func(err error) { done <- outcome{nil, err} }
	if !d.Group.GoOwned("reserve", failed, func(context.Context) error {
		r, err := d.reserve(ctx, id)
		done <- outcome{r, err}
		return nil
	}) {
		return func() (*Reservation, error) { return nil, room.ErrUnreachable }
	}
	return sync.OnceValues(func() (*Reservation, error) {
		out := <-done // reserve ends with ctx
		return out.r, out.err
	})
}

// ask asks the arbiter.
func (d *Arbiter) ask(ctx context.Context, r *Reservation) error {
	// The arbiter may wait for its farthest member, which is no farther than by way of this node.
	margin := d.Members.RTT(r.arbiter) + d.Members.Margin(r.arbiter) + d.Members.MaxMargin()
	ctx, cancel := context.WithTimeout(ctx, d.ReserveLimit+margin)
	defer cancel()
	if r.arbiter == d.Self {
		return d.arbitrate(ctx, r.id, r.token)
	}
	return d.Client.Reserve(ctx, r.arbiter, r.id, r.token)
}

// arbitrate decides as the arbiter: nil, room.ErrExists or fishjam.ErrUndecided.
func (d *Arbiter) arbitrate(ctx context.Context, id room.ID, token string) error {
	if err := d.reserved.Reserve(id, token); err != nil {
		return err
	}
	err := d.check(ctx, id, token)
	if err != nil {
		d.reserved.Release(id, token)
		return fmt.Errorf("room %s: %w", id, err)
	}
	return nil
}

// Reservation is an id that this node holds.
type Reservation struct {
	ids     *Arbiter
	id      room.ID
	token   string
	arbiter string
	closed  atomic.Bool
}

// Close gives the id back; owner is where the room was made, "" when it was not. Only the first call
// counts, because another creation may hold the id afterwards.
func (r *Reservation) Close(owner string) {
	if r.closed.Swap(true) {
		return
	}
	d := r.ids
	d.claims.end(r.id, owner)
	if r.arbiter == d.Self {
		d.reserved.Release(r.id, r.token)
		return
	}
	d.Group.GoOwned("release", nil, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, roomactor.Lease)
		defer cancel()
		return d.Client.Release(ctx, r.arbiter, r.id, r.token) // the lease ends by itself
	})
}

// Reserve implements fishjam.Handler.
func (d *Arbiter) Reserve(ctx context.Context, id room.ID, token string) error {
	return d.arbitrate(ctx, id, token)
}

// Release implements fishjam.Handler.
func (d *Arbiter) Release(id room.ID, token string) { d.reserved.Release(id, token) }

// Claim implements fishjam.Handler.
func (d *Arbiter) Claim(id room.ID, token, arbiter string) fishjam.Claim {
	c := d.claims.query(id, token, arbiter)
	_, elsewhere := d.Directory.Known(id)
	c.Contested = d.recent.add(id, token, time.Now()) || elsewhere
	return c
}
