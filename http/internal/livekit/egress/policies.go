package egress

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

const (
	// policyPeriod is how often a node checks its rooms without an event, which it lacks after a takeover.
	policyPeriod = 3 * time.Second
	// confirmPeriod is how often the owner of a room renews policy.Seen.
	confirmPeriod = time.Hour
	// startLimit bounds the start of one egress.
	startLimit = 10 * time.Second
	// retryPeriod is short, because a track is not recorded meanwhile. The owner refuses without asking other nodes.
	retryPeriod = 250 * time.Millisecond
	// maxStarting bounds the egresses that a node starts at once. Others wait for the next check.
	maxStarting = 256
)

// policies has those of all rooms. Only the owner of a room applies its policy.
type policies struct {
	records *sharedrecord.Set[policy]
	wake    chan struct{}

	mu       sync.Mutex
	due      map[room.ID]bool // true: the room has reported its end
	starting map[string]bool  // by record.Subject, until the record exists
}

func openPolicies(o sharedrecord.Options) (*policies, error) {
	records, err := sharedrecord.Open[policy]("egress_policy", o)
	return &policies{records: records, wake: make(chan struct{}, 1), due: map[room.ID]bool{}, starting: map[string]bool{}}, err
}

// Notify takes the events of all rooms. It does not block.
func (t *Tracker) Notify(e room.Event) {
	switch e.(type) {
	case room.TrackAdded:
		t.policies.revisit(e.Room(), false)
	case room.RoomDeleted:
		t.policies.revisit(e.Room(), true)
	}
}

func (ps *policies) revisit(id room.ID, ended bool) {
	if len(ps.records.Local(sharedrecord.Selection{Group: string(id)})) == 0 {
		return
	}

	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.due[id] = ps.due[id] || ended
	run.Wake(ps.wake)
}

func (ps *policies) takeDue() map[room.ID]bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	due := ps.due
	ps.due = map[room.ID]bool{}
	return due
}

// ApplyPolicies starts the egresses of participants and tracks in the rooms that this node owns, until ctx is done.
func (t *Tracker) ApplyPolicies(ctx context.Context, all room.Service, owns func(room.ID) bool) error {
	e := enforcer{Tracker: t, rooms: all, owns: owns, group: run.NewGroup(ctx, "egress policies", t.options.Records.Logger)}
	defer func() { _ = e.group.StopAndWait(context.WithoutCancel(ctx)) }()
	tick := time.NewTicker(policyPeriod)
	defer tick.Stop()

	for {
		var list []policy
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			list = t.policies.records.Local(sharedrecord.Selection{})
		case <-t.policies.wake:
		}

		due := t.policies.takeDue()
		for id := range due {
			list = append(list, t.policies.records.Local(sharedrecord.Selection{Group: string(id)})...)
		}
		for _, p := range list {
			switch {
			case p.Request == nil:
			case due[p.Room]:
				e.do(func(ctx context.Context) { e.forget(ctx, p) })
			case owns(p.Room):
				_ = run.Item("egress policy", p.SID, func() { e.apply(ctx, p) })
			}
		}
	}
}

// enforcer is one run of ApplyPolicies.
type enforcer struct {
	*Tracker
	rooms room.Service
	owns  func(room.ID) bool
	group *run.Group
}

// do keeps what may wait for a bucket or for other nodes from delaying other rooms.
func (e enforcer) do(work func(context.Context)) {
	e.group.GoOwned("request", nil, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, startLimit)
		defer cancel()
		work(ctx)
		return nil
	})
}

func (e enforcer) read(ctx context.Context, p policy) (room.Room, error) {
	return e.api().readRoom(ctx, p.Room, p.SID)
}

// forget erases the keys of a room that has ended.
func (e enforcer) forget(ctx context.Context, p policy) {
	if _, err := e.read(ctx, p); errors.Is(err, room.ErrNotFound) {
		e.policies.records.Put(policy{SID: p.SID, Room: p.Room, Seen: time.Now().UnixNano()})
		e.policies.records.Send(ctx)
	}
}

func (e enforcer) apply(ctx context.Context, p policy) {
	ps := e.policies
	ps.mu.Lock()
	starting := maps.Clone(ps.starting) // before the records, so that an egress is in one of the two
	ps.mu.Unlock()
	known := e.records.Local(sharedrecord.Selection{Group: string(p.Room)}) // before the room, which then lacks the source of any that has ended

	in, err := e.read(ctx, p)
	if err != nil {
		return
	}
	missing, covering := p.missing(in, known)
	if time.Since(time.Unix(0, p.Seen)) > confirmPeriod {
		e.confirm(p, covering)
	}

	for _, w := range missing {
		if !starting[w.subject] && ps.begin(w.subject) {
			e.group.GoOwned("start", nil, func(ctx context.Context) error {
				e.start(ctx, p, w)
				return nil
			})
		}
	}
}

// confirm keeps a policy from expiring, and the records without which a stopped or failed egress would start again.
func (e enforcer) confirm(p policy, covering []record) {
	p.Seen = time.Now().UnixNano()
	e.policies.records.Put(p)
	for _, r := range covering {
		r.Needed = p.Seen
		e.records.Put(r)
	}

	e.do(e.policies.records.Send)
	e.do(e.Flush)
}

func (ps *policies) begin(subject string) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if len(ps.starting) >= maxStarting {
		return false
	}
	ps.starting[subject] = true
	return true
}

func (e enforcer) start(ctx context.Context, p policy, w wanted) {
	defer func() {
		e.policies.mu.Lock()
		defer e.policies.mu.Unlock()
		delete(e.policies.starting, w.subject)
	}()

	limited, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()

	w.request.project = project.Of(p.Room)
	var planned record
	var components []room.ComponentConfig
	err := e.api().startUnattended(limited, w.request, record{Subject: w.subject}, p.SID, func(first record, configs []room.ComponentConfig) error { // it reports a failure
		planned, components = first, configs
		_, err := e.read(limited, p) // the choice of its names may have waited for other nodes
		if err == nil {
			_, err = e.api().add(limited, first, configs)
		}
		return err
	})
	if errors.Is(err, room.ErrUnreachable) {
		e.retry(ctx, p, planned, components)
	}
}

func (e enforcer) api() API { return API{Tracker: e.Tracker, Rooms: rooms.Rooms{Service: e.rooms}} }

// retry adds the components of an announced egress as soon as the room takes them. The room refuses
// while its other components may still run on a node that is silent.
func (e enforcer) retry(ctx context.Context, p policy, first record, configs []room.ComponentConfig) {
	for err := error(room.ErrUnreachable); errors.Is(err, room.ErrUnreachable) && run.Sleep(ctx, retryPeriod); {
		known := e.records.Local(sharedrecord.Selection{ID: first.Egress})
		if len(known) == 0 || !known[0].awaitsComponents() || !e.owns(p.Room) {
			return
		}

		e.renew(known[0])
		err = e.addAgain(ctx, p, first, configs)
	}
}

// renew keeps the sweep from taking the outputs of a waiting egress for lost.
func (e enforcer) renew(r record) {
	now := time.Now()
	if now.Sub(time.Unix(0, r.updated(now))) < policyPeriod {
		return
	}

	for kind := range r.Outputs {
		r = r.with(kind, output{Stage: component.Starting, Updated: now.UnixNano()})
	}
	e.records.Put(r)
	e.do(e.Flush)
}

// addAgain reports a refusal. The sweep ends an egress whose room has ended, or whose fate is unknown.
func (e enforcer) addAgain(ctx context.Context, p policy, first record, configs []room.ComponentConfig) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()

	if _, err := e.read(ctx, p); err != nil {
		return err
	}

	_, err := e.api().add(ctx, first, configs)
	isNameTaken := errors.Is(err, errFileTaken) || errors.Is(err, errSegmentsTaken) // its successor takes another
	if err != nil && !isNameTaken && !errors.Is(err, room.ErrUnreachable) {
		e.api().reportFailure(ctx, first, err)
	}
	return err
}

// awaitsComponents reports whether no component of the egress has run, and nothing has ended the egress.
func (r record) awaitsComponents() bool {
	for _, o := range r.Outputs {
		if o.Component != "" || o.Stage != component.Starting || o.lost() {
			return false
		}
	}
	return r.Stopped == 0
}
