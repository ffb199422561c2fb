package nodes

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// RequestCatchUp names the request that CatchUp.Serve handles. Its argument is a missedChange.
const RequestCatchUp = "catch_up"

const (
	// memberPeriod is how soon a node notices that another one responds again.
	memberPeriod = time.Second
	// A node counts as responding only after its probe, so probePeriod applies for probeTime after a new connection.
	probePeriod, probeTime = 100 * time.Millisecond, 5 * time.Second
	maxBackoff             = 30 * time.Second
	// quietFailures are not logged, because a copy also fails when its node stops or a network partition begins.
	quietFailures = 2
)

// Copy merges the records of one kind that another node has into this node's. ErrUnsupported counts as success.
type Copy func(ctx context.Context, from Run) error

// CatchUp repairs a node's copies of replicated records after an absence. It calls each registered Copy
// when another node begins to respond, and retries until that succeeds. The zero value is ready for use.
//
// An absence can be one-sided, or shorter than memberPeriod. So the sender of a change also calls Sent,
// and each node that has not confirmed the change is later asked to copy from the sender.
type CatchUp struct {
	mu         sync.Mutex
	kinds      map[string]Copy
	bulky      map[string]bool
	copied     map[string]bool // the kinds of which any node has given a whole copy
	cluster    Cluster         // nil before Run
	wake       chan struct{}   // likewise; one value is enough, because Run then looks at everything
	responding []Run
	probeUntil time.Time
	tasks      map[task]*progress
}

// task is a copy from a node, or the request that this node be copied from.
type task struct {
	node, kind string
	notify     bool
}

type progress struct {
	due      bool // an attempt has yet to begin
	owed     bool // this node may have missed changes, so the copy is no routine comparison
	running  bool
	failures int
	retryAt  time.Time
}

// missedChange names the sender of a change, and its kind.
type missedChange struct {
	Node string `json:"node"`
	Kind string `json:"kind"`
}

// Register adds a kind, before Run. Other nodes send its name, so that must not change.
func (c *CatchUp) Register(kind string, copyFrom Copy) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.kinds == nil {
		c.kinds, c.tasks = map[string]Copy{}, map[task]*progress{}
		c.bulky, c.copied = map[string]bool{}, map[string]bool{}
	}
	c.kinds[kind] = copyFrom
}

// Defer follows Register. The kind is large, so it leaves the network to the others until this node has those.
func (c *CatchUp) Defer(kind string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bulky[kind] = true
}

// Behind reports whether this node has yet to copy a kind from one of the runs that respond.
func (c *CatchUp) Behind(others []Run, kind string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(others, func(r Run) bool {
		p := c.tasks[task{node: r.Node, kind: kind}]
		return !slices.Contains(c.responding, r) || (p != nil && p.owed)
	})
}

// Copied reports whether any node has given this run a whole copy of a kind.
func (c *CatchUp) Copied(kind string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.copied[kind]
}

// Connected reports a new connection, which may have replaced another within memberPeriod. It does not block.
func (c *CatchUp) Connected(node string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.responding = slices.DeleteFunc(c.responding, func(r Run) bool { return r.Node == node })
	c.probeUntil = time.Now().Add(probeTime)
	c.wakeRun()
}

// Repeat copies a kind from all nodes that respond.
func (c *CatchUp) Repeat(kind string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.responding {
		c.schedule(task{node: r.Node, kind: kind})
	}
	c.wakeRun()
}

// Sent takes the replies to a change that was meant for all nodes.
func (c *CatchUp) Sent(kind string, replies []Reply) {
	c.mu.Lock()
	cluster := c.cluster
	c.mu.Unlock()
	if cluster == nil { // this node is starting, so the others have yet to copy from it
		return
	}
	expected := cluster.Silent()
	for _, r := range cluster.Others() {
		expected = append(expected, r.Node)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, node := range expected {
		if !slices.ContainsFunc(replies, func(r Reply) bool { return r.Node == node && succeeded(r.Err) }) {
			c.schedule(task{node: node, kind: kind, notify: true})
		}
	}
}

func succeeded(err error) bool { return err == nil || errors.Is(err, ErrUnsupported) }

// Serve handles RequestCatchUp.
func (c *CatchUp) Serve(_ context.Context, args []byte) ([]byte, error) {
	var missed missedChange
	err := json.Unmarshal(args, &missed)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.owe(task{node: missed.Node, kind: missed.Kind})
	c.wakeRun()
	return []byte("{}"), nil
}

// schedule ignores a kind that this node does not keep. c.mu is held.
func (c *CatchUp) schedule(t task) {
	if c.kinds[t.kind] == nil {
		return
	}
	if c.tasks[t] == nil {
		c.tasks[t] = &progress{}
	}
	c.tasks[t].due, c.tasks[t].retryAt = true, time.Time{}
}

// owe is schedule for a copy of changes that this node may have missed.
func (c *CatchUp) owe(t task) {
	c.schedule(t)
	if p := c.tasks[t]; p != nil {
		p.owed = true
	}
}

// anyUrgent reports whether the bulky kinds must wait. A copy that fails does not hold them up. c.mu is held.
func (c *CatchUp) anyUrgent(responding map[string]Run) bool {
	for t, p := range c.tasks {
		_, responds := responding[t.node]
		isUnderWay := responds && p.owed && p.failures == 0
		if isUnderWay && !c.bulky[t.kind] {
			return true
		}
	}
	return false
}

func (c *CatchUp) wakeRun() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Run works until ctx is done. Each task has its own goroutine, so a slow node or a large kind delays no other.
func (c *CatchUp) Run(ctx context.Context, cluster Cluster, log *slog.Logger) error {
	attempts, wake := run.NewGroup(ctx, "catch-up", log), make(chan struct{}, 1)
	c.mu.Lock()
	c.cluster, c.wake = cluster, wake
	c.probeUntil = time.Now().Add(probeTime) // some nodes have connected before
	c.mu.Unlock()
	for {
		period := c.startDue(cluster, attempts, log)
		select {
		case <-ctx.Done():
			return attempts.StopAndWait(context.WithoutCancel(ctx))
		case <-wake:
		case <-time.After(run.UntilAligned(period)):
		}
	}
}

// startDue returns the period until its next call.
func (c *CatchUp) startDue(cluster Cluster, attempts *run.Group, log *slog.Logger) time.Duration {
	silent, others, now := cluster.Silent(), cluster.Others(), time.Now()
	silent = append(silent, cluster.Silent()...) // a node that falls silent meanwhile is in neither list
	c.mu.Lock()
	defer c.mu.Unlock()
	runs := map[string]Run{}
	for _, r := range others {
		runs[r.Node] = r
		if !slices.Contains(c.responding, r) {
			for kind := range c.kinds {
				c.owe(task{node: r.Node, kind: kind})
			}
		}
	}
	c.responding = others
	isUrgent := c.anyUrgent(runs)
	for t, p := range c.tasks {
		other, responds := runs[t.node]
		mayBegin := p.due && !p.running && !now.Before(p.retryAt)
		yields := isUrgent && c.bulky[t.kind]
		if responds && mayBegin && !yields {
			p.due, p.running = false, true
			attempts.GoOwned(t.kind, nil, func(ctx context.Context) error {
				c.attempt(ctx, t, other, log)
				return nil
			})
		}
	}
	// A node that has gone returns on a new connection, and both sides then copy everything.
	maps.DeleteFunc(c.tasks, func(t task, p *progress) bool {
		_, responds := runs[t.node]
		return !p.running && (!p.due || !responds && !slices.Contains(silent, t.node))
	})
	if now.Before(c.probeUntil) {
		return probePeriod
	}
	return memberPeriod
}

func (c *CatchUp) attempt(ctx context.Context, t task, other Run, log *slog.Logger) {
	c.mu.Lock()
	cluster, copyFrom, p := c.cluster, c.kinds[t.kind], c.tasks[t]
	c.mu.Unlock()
	err := errors.New("the attempt has panicked")
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		p.running = false
		if p.owed {
			c.wakeRun()
		}
		if succeeded(err) || ctx.Err() != nil {
			p.failures, p.owed = 0, p.owed && p.due
			if err == nil && !t.notify {
				c.copied[t.kind] = true
			}
			return
		}
		p.due, p.retryAt = true, time.Now().Add(min(probePeriod<<min(p.failures, 10), maxBackoff))
		p.failures++
		if p.failures == quietFailures+1 {
			log.Warn("Cannot synchronize records with another node, retrying", "kind", t.kind, "node", t.node, "error", err)
		}
	}()
	if !t.notify {
		err = copyFrom(ctx, other)
		return
	}
	args, _ := json.Marshal(missedChange{Node: cluster.Self().Node, Kind: t.kind}) // it has only strings
	_, err = cluster.Ask(ctx, t.node, RequestCatchUp, args)
}
