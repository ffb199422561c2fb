package cluster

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
	"github.com/fjord-media/fjord/node"
)

// usagePoll is one round of asking some members for their usage. Creations that
// begin while it is under way share its answers: a burst costs one round, and
// what it sends out is counted against one picture of the cluster instead of
// many that differ by chance.
type usagePoll struct {
	view     uint64 // of the balancer, when it began
	asked    []members.Node
	loads    []Load        // valid once done is closed
	done     chan struct{} // closed by who asks
	complete bool          // valid once done is closed; false if the poll has panicked, and must be repeated
	users    int           // creations that work with it; guarded by questions.mu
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
func (r *Router) ask(ctx context.Context, asked []members.Node) (*usagePoll, error) {
	key := pollKey(asked)
	q, first := r.usagePolls.join(key, asked, r.balancer.View)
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
		q, first = r.usagePolls.join(key, asked, r.balancer.View)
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
	q.loads = r.usages(r.group.Context(), q.asked)
	q.complete = true
	return q, nil
}

func (r *Router) leave(q *usagePoll) {
	r.usagePolls.mu.Lock()
	q.users--
	last := q.users == 0 // the creation that began the poll leaves only after its end
	r.usagePolls.mu.Unlock()
	if last {
		r.balancer.Leave(q.view)
	}
}

// usages asks all candidates at once for their usage; who takes no rooms, is
// slow or fails is missing from the result.
func (r *Router) usages(ctx context.Context, asked []members.Node) []Load {
	loads := r.answers(ctx, asked)
	r.cordons.CatchUp(ctx, loads)
	return slices.DeleteFunc(loads, func(l Load) bool { return l.Usage.ForwardedTracks >= localrooms.Refusing })
}

// answers asks all candidates at once for their usage; who is slow or fails is
// missing from the result and logged.
func (r *Router) answers(ctx context.Context, asked []members.Node) []Load {
	limited, cancel := context.WithTimeout(ctx, r.usageTimeout(asked))
	defer cancel()
	servers := make([]fishjam.Remote, len(asked))
	for i, c := range asked {
		servers[i] = c.Remote
	}
	return r.read(ctx, r.client.Usages(limited, servers))
}

// usageTimeout is how long the members have to answer: longer when one is asked that
// usually takes longer, so that it gets its share of the rooms.
func (r *Router) usageTimeout(asked []members.Node) time.Duration {
	limit := r.limits.usage
	for _, c := range asked {
		limit = max(limit, r.members.Margin(c.Node)+max(r.limits.usage, min(c.ResponseTime*3/2, r.limits.slow)))
	}
	return limit
}

// measure asks a member that has missed the deadline again, and notes how long it takes.
// A node of the original asks each of its rooms: with thousands it is slow, but well.
func (r *Router) measure(of fishjam.Remote) {
	r.group.GoOwned("measure", nil, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, r.limits.slow+r.members.Margin(of.Node))
		defer cancel()
		began := time.Now()
		_, err := r.client.Usage(ctx, of)
		if took := time.Since(began); err == nil {
			r.members.Record(of.Node, func(p *membership.Probe) { p.Readmit(took) })
			r.log.Info("member is slow to answer for its usage, and gets more time", "node", of.Node, "took", took)
		}
		return nil
	})
}

// read turns answers into loads and notes who did not give one.
func (r *Router) read(ctx context.Context, answers []fishjam.Answer[fishjam.Usage]) []Load {
	now := time.Now()
	loads := make([]Load, 0, len(answers)+1)
	for _, a := range answers {
		if a.Err != nil {
			r.failed(ctx, a.Remote, a.Err, now)
			continue
		}
		r.members.Answered(a.Node)
		u := a.Value
		site := r.siteOf(a.Node)
		loads = append(loads, Load{
			Node: a.Node, Usage: u.Usage, Served: u.Served, UnderWay: u.UnderWay, New: u.New, Peers: u.Peers, At: now,
			Region: site.Region, RTT: site.RTT, Resources: u.Resources,
		})
	}
	return loads
}

func (r *Router) failed(ctx context.Context, of fishjam.Remote, err error, now time.Time) {
	name := of.Node
	current, linked := r.members.Remote(name)
	switch {
	case linked && current.Dialect != of.Dialect:
		// It was asked before its probe, for a function that it does not have.
	case ctx.Err() != nil:
		// This node is stopping: that says nothing about the member.
	case errors.Is(err, node.ErrUndef), errors.Is(err, fishjam.ErrTerm):
		if r.members.Check(name, func(p *membership.Probe) bool { return p.Undefined(of.Dialect, now) }) {
			r.log.Info("node is no media server and is left alone", "node", name)
		}
	case errors.Is(err, node.ErrNoConnection):
		r.log.Info("member went while it was asked for its usage", "node", name)
	case !r.members.Missed(name, now):
		// That is known.
	case r.members.Get(name).IsServer():
		r.client.LogFailure(slog.LevelWarn, "member left out: it did not answer for its usage", name, err)
		r.measure(of)
	default:
		r.client.LogFailure(slog.LevelInfo, "node did not say whether it is a media server, and is left alone for now", name, err)
	}
}
