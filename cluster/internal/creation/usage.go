package creation

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node"
)

// usagePoll is one round of asking some members for their usage. Creations that
// begin while it is under way share its answers: a burst costs one round, and
// what it sends out is counted against one picture of the cluster instead of
// many that differ by chance.
type usagePoll struct {
	view     uint64 // of the balancer, when it began
	asked    []members.Node
	loads    []placement.Load // valid once done is closed
	done     chan struct{}    // closed by who asks
	complete bool             // valid once done is closed; false if the poll has panicked, and must be repeated
	users    int              // creations that work with it; guarded by questions.mu
}

// usagePolls are the polls in flight.
type usagePolls struct {
	mu      sync.Mutex
	running map[string]*usagePoll // by pollKey
}

func pollKey(asked []members.Node) string {
	names := make([]string, len(asked))
	for i := range asked {
		names[i] = asked[i].Node
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// join returns the poll in flight for key. If there is none, it begins one, which the caller must run.
func (all *usagePolls) join(key string, asked []members.Node, view func() uint64) (q *usagePoll, first bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.running == nil {
		all.running = map[string]*usagePoll{}
	}
	q = all.running[key]
	first = q == nil
	if first {
		q = &usagePoll{view: view(), asked: asked, done: make(chan struct{})}
		all.running[key] = q
	}
	q.users++
	return q, first
}

// ask joins the poll in flight or begins one, and waits for its responses.
// leave must be called when the creation is over.
func (r *Creator) ask(ctx context.Context, asked []members.Node) (*usagePoll, error) {
	key := pollKey(asked)
	q, first := r.usagePolls.join(key, asked, r.Balancer.View)
	for !first {
		select {
		case <-q.done:
		case <-ctx.Done():
			r.leave(q)
			return nil, ctx.Err()
		}
		if q.complete {
			return q, nil
		}
		r.leave(q)
		q, first = r.usagePolls.join(key, asked, r.Balancer.View)
	}
	defer func() {
		r.usagePolls.mu.Lock()
		delete(r.usagePolls.running, key)
		r.usagePolls.mu.Unlock()
		close(q.done)
		if !q.complete {
			r.leave(q)
		}
	}()
	// Not with the creation's own context: others may wait for the responses.
	q.loads = r.usages(r.Group.Context(), q.asked)
	q.complete = true
	return q, nil
}

func (r *Creator) leave(q *usagePoll) {
	r.usagePolls.mu.Lock()
	q.users--
	last := q.users == 0 // the creation that began the poll leaves only after its end
	r.usagePolls.mu.Unlock()
	if last {
		r.Balancer.Leave(q.view)
	}
}

// usages asks all candidates at once for their usage; who takes no rooms, is
// slow or fails is missing from the result.
func (r *Creator) usages(ctx context.Context, asked []members.Node) []placement.Load {
	loads := r.answers(ctx, asked)
	r.Cordons.CatchUp(ctx, loads)
	return slices.DeleteFunc(loads, func(l placement.Load) bool { return l.Usage.ForwardedTracks >= localrooms.Refusing })
}

// answers asks all candidates at once for their usage; who is slow or fails is
// missing from the result and logged.
func (r *Creator) answers(ctx context.Context, asked []members.Node) []placement.Load {
	limited, cancel := context.WithTimeout(ctx, r.usageTimeout(asked))
	defer cancel()
	servers := make([]fishjam.Remote, len(asked))
	for i, c := range asked {
		servers[i] = c.Remote
	}
	return r.read(ctx, r.Client.Usages(limited, servers))
}

// usageTimeout is how long the members have to answer: longer when one is asked that
// usually takes longer, so that it gets its share of the rooms.
func (r *Creator) usageTimeout(asked []members.Node) time.Duration {
	limit := r.Limits.Usage
	for _, c := range asked {
		limit = max(limit, r.Members.Margin(c.Node)+max(r.Limits.Usage, min(c.ResponseTime*3/2, r.Limits.slow)))
	}
	return limit
}

// measure asks a member that has missed the deadline again, and notes how long it takes.
// A node of the original asks each of its rooms: with thousands it is slow, but well.
func (r *Creator) measure(of fishjam.Remote) {
	r.Group.GoOwned("measure", nil, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, r.Limits.slow+r.Members.Margin(of.Node))
		defer cancel()
		began := time.Now()
		_, err := r.Client.Usage(ctx, of)
		if took := time.Since(began); err == nil {
			r.Members.Record(of.Node, func(p *membership.Probe) { p.Readmit(took) })
			r.Log.Info("member is slow to answer for its usage, and gets more time", "node", of.Node, "took", took)
		}
		return nil
	})
}

// read turns answers into loads and notes who did not give one.
func (r *Creator) read(ctx context.Context, answers []fishjam.Answer[fishjam.Usage]) []placement.Load {
	now := time.Now()
	loads := make([]placement.Load, 0, len(answers)+1)
	for _, a := range answers {
		if a.Err != nil {
			r.failed(ctx, a.Remote, a.Err, now)
			continue
		}
		r.Members.Answered(a.Node)
		u := a.Value
		site := r.siteOf(a.Node)
		loads = append(loads, placement.Load{
			Node: a.Node, Usage: u.Usage, Served: u.Served, UnderWay: u.UnderWay, New: u.New, Peers: u.Peers, At: now,
			Region: site.Region, RTT: site.RTT, Resources: u.Resources,
		})
	}
	return loads
}

func (r *Creator) failed(ctx context.Context, of fishjam.Remote, err error, now time.Time) {
	name := of.Node
	current, linked := r.Members.Remote(name)
	switch {
	case linked && current.Dialect != of.Dialect:
		// It was asked before its probe, for a function that it does not have.
	case ctx.Err() != nil:
		// This node is stopping: that says nothing about the member.
	case errors.Is(err, node.ErrUndef), errors.Is(err, fishjam.ErrTerm):
		if r.Members.Check(name, func(p *membership.Probe) bool { return p.Undefined(of.Dialect, now) }) {
			r.Log.Info("node is no media server and is left alone", "node", name)
		}
	case errors.Is(err, node.ErrNoConnection):
		r.Log.Info("member went while it was asked for its usage", "node", name)
	case !r.Members.Missed(name, now):
		// That is known.
	case r.Members.Get(name).IsServer():
		r.Client.LogFailure(slog.LevelWarn, "member left out: it did not answer for its usage", name, err)
		r.measure(of)
	default:
		r.Client.LogFailure(slog.LevelInfo, "node did not say whether it is a media server, and is left alone for now", name, err)
	}
}

// UsageOfAll asks all members that can be asked now, and identifies the new ones among them.
func (r *Creator) UsageOfAll(ctx context.Context) map[string]room.Usage {
	usages := map[string]room.Usage{}
	for _, l := range r.answers(ctx, r.Members.Candidates(time.Now())) {
		usages[l.Node] = l.Usage
	}
	r.Client.AwaitProbes(ctx, (*members.Node).IsServer)
	return usages
}
