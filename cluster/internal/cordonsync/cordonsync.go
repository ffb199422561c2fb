// Package cordonsync gives every Fjord node the cordons of all others. Package cordon merges and stores them.
//
// Invariant: an exchange repeats until a member has confirmed the current cordons on its current connection.
package cordonsync

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/cordon"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/internal/base/run"
)

// questionCordons carries the sender's cordon.Set, and its response the merged one. It is a request
// and not a broadcast, so the sender learns which nodes have the cordons.
const questionCordons = "cordons"

// catchUpLimit is how long a probe or a creation waits for the cordons of a node that has just connected.
const catchUpLimit = 200 * time.Millisecond

// cordonReply is the response to questionCordons.
type cordonReply struct {
	Cordons json.RawMessage `json:"cordons"`
	Rooms   int             `json:"rooms"` // Occupied
}

// cordonSync is the state of the exchange with one member, on its current connection.
type cordonSync struct {
	agreed      cordon.Set // its last response; nil: none yet
	unsupported bool
	awaited     bool // a creation has waited for it
	retrying    bool
}

// Syncer exchanges the cordons of its Store with the other Fjord nodes.
type Syncer struct {
	*cordon.Store
	Members  *members.View
	Client   *members.Client
	Occupied func() int // counts the rooms that this node owns or carries media for
	Group    *run.Group

	mu sync.Mutex // guards each cordonSync
}

// Handlers serve the requests of other nodes.
func (r *Syncer) Handlers() members.Handlers {
	return members.Handlers{questionCordons: func(_ context.Context, args []byte) ([]byte, error) {
		theirs, err := cordon.Decode(args)
		if err != nil {
			return nil, err
		}
		r.Merge(theirs)
		return json.Marshal(cordonReply{Cordons: r.Set().Encode(), Rooms: r.Occupied()})
	}}
}

// Exchange merges the cordons of this node and a member, and returns that member's
// Occupied. ErrUnknownRequest means that it is no Fjord node.
func (r *Syncer) Exchange(ctx context.Context, name string) (rooms int, err error) {
	record := r.cordonRecorder(name)
	text, err := r.Client.AskNode(ctx, name, questionCordons, r.Set().Encode())
	if errors.Is(err, members.ErrUnknownRequest) {
		record(func(s *cordonSync) { s.unsupported = true })
	}
	if err != nil {
		return 0, err
	}
	if len(text) > cordon.MaxEncoded {
		return 0, errors.New("the response is too large")
	}
	var reply cordonReply
	if err := json.Unmarshal(text, &reply); err != nil {
		return 0, err
	}
	theirs, err := cordon.Decode(reply.Cordons)
	if err != nil {
		return 0, err
	}
	r.Merge(theirs)
	record(func(s *cordonSync) { s.agreed, s.unsupported = theirs, false })
	return reply.Rooms, nil
}

// Spread starts an exchange with each Fjord member that is not known to have the current
// cordons. It runs every second, which retries failures and relays a decision to nodes that its
// origin cannot reach.
func (r *Syncer) Spread() {
	current := r.Set()
	behind := r.withCordonSync(func(x *members.Node, s *cordonSync) bool {
		due := x.Fjord && !s.unsupported && !s.retrying && (s.agreed == nil || !current.Agrees(s.agreed))
		s.retrying = s.retrying || due
		return due
	})
	for _, m := range behind {
		record := r.cordonRecorder(m.Node)
		r.Group.GoOwned("cordons", nil, func(ctx context.Context) error {
			defer record(func(s *cordonSync) { s.retrying = false })
			_, err := r.Exchange(ctx, m.Node)
			if err != nil && len(current) > 0 && ctx.Err() == nil {
				r.Client.LogFailure(slog.LevelWarn, "member has not confirmed the cordons, retrying", m.Node, err)
			}
			return nil
		})
	}
}

// CatchUp covers the moment between a new connection and its probe, in which a node that
// has just joined would otherwise place rooms without knowing the cordons.
func (r *Syncer) CatchUp(ctx context.Context, answered []placement.Load) {
	fresh := r.withCordonSync(func(x *members.Node, s *cordonSync) bool {
		due := x.MaybeFjord() && s.agreed == nil && !s.unsupported && !s.awaited &&
			slices.ContainsFunc(answered, func(l placement.Load) bool { return l.Node == x.Node })
		s.awaited = s.awaited || due
		return due
	})
	var g run.Parallel
	for _, m := range fresh {
		g.Go(func() error { r.Fetch(ctx, m.Node); return nil })
	}
	_ = g.Wait() // never fails
}

// Fetch is the first exchange on a connection.
func (r *Syncer) Fetch(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, catchUpLimit+r.Members.Margin(name))
	defer cancel()
	_, _ = r.Exchange(ctx, name) // Spread retries and logs
}

// withCordonSync lists the members for which want, which may change their cordonSync, is true.
func (r *Syncer) withCordonSync(want func(*members.Node, *cordonSync) bool) []members.Node {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.Members.List(func(x *members.Node) bool {
		c := r.Members.Connection(x.Node)
		return c != nil && want(x, members.StateOf[cordonSync](c))
	})
}

// cordonRecorder returns a function that updates a member's cordonSync. It is bound to the current
// connection: a node that reconnects may have restarted without its cordons.
func (r *Syncer) cordonRecorder(name string) func(update func(*cordonSync)) {
	x := r.Members.Connection(name)
	return func(update func(*cordonSync)) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if x != nil {
			update(members.StateOf[cordonSync](x))
		}
	}
}
