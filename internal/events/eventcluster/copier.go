package eventcluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// RequestCopy is the request that Copier.Receive serves.
const RequestCopy = "events_copy"

const (
	holderCount = 3
	// copyPeriod bounds, with one RTT, what is lost with a node whose disk does not return.
	copyPeriod = 100 * time.Millisecond
	// retryDelay follows a failed request.
	retryDelay = time.Second
	// discoveryWait is how long a starting node does not take unknown nodes for lost.
	discoveryWait = 10 * time.Second
	// handOverQuiet ends a handover that makes no progress, so that a frozen node delays a stop little.
	handOverQuiet = 500 * time.Millisecond
)

// Options of NewCopier.
type Options struct {
	Log     *eventlog.Log
	Cluster nodes.Cluster
	// Margin is how much longer than on a LAN a request to another node may take. nil: no longer.
	Margin func() time.Duration
	// Received is called with each record that another node adds to the log.
	Received func(eventlog.Record)
	Logger   *slog.Logger
}

// Copier copies streams to their holders.
type Copier struct {
	Options
	began    time.Time
	problems *logx.Repeats

	mu           sync.Mutex
	targets      map[nodes.Run]*target
	leaving      bool      // this node no longer counts as a holder
	acknowledged time.Time // of the last batch
}

// target is a run of another node.
type target struct {
	replica     *eventlog.Replica // a goroutine owns it while busy is set
	process     eventlog.StreamID // likewise; see copyRequest
	busy        bool
	unsupported bool
	failures    int
	retryAt     time.Time
}

// NewCopier returns one that receives at once, and sends from Run on.
func NewCopier(o Options) *Copier {
	return &Copier{Options: o, began: time.Now(), problems: logx.NewRepeats(o.Logger), targets: map[nodes.Run]*target{}}
}

// Receive serves RequestCopy.
func (c *Copier) Receive(_ context.Context, args []byte) ([]byte, error) {
	request, err := decodeCopy(args)
	if err != nil {
		return nil, err
	}
	if request.To != 0 && request.To != c.Log.Own() {
		return json.Marshal(copyResponse{From: c.Log.Own()})
	}
	marks, added, err := c.Log.Merge(request.Updates)
	for _, r := range added {
		c.Received(r)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(copyResponse{c.Log.Own(), marks})
}

// Run copies until the group stops.
func (c *Copier) Run(g *run.Group) {
	g.GoRestarting("copier", func(ctx context.Context) error {
		for run.Sleep(ctx, run.UntilAligned(c.period())) {
			c.round(g)
		}
		return nil
	})
}

// period is longer for a node that is alone, which only has to notice another one.
func (c *Copier) period() time.Duration {
	if len(c.Cluster.Others()) == 0 {
		return run.CoarseStep
	}
	return copyPeriod
}

// withMargin adapts a timeout to the distance between the nodes.
func (c *Copier) withMargin(onLAN time.Duration) time.Duration {
	if c.Margin == nil {
		return onLAN
	}
	return onLAN + c.Margin()
}

// HandOver copies all streams to the nodes that remain, and reports whether they have them.
func (c *Copier) HandOver(ctx context.Context, g *run.Group) bool {
	c.mu.Lock()
	c.leaving = true
	c.acknowledged = time.Now()
	c.mu.Unlock()
	quiet := c.withMargin(handOverQuiet)
	for c.round(g) > 0 {
		c.mu.Lock()
		stuck := time.Since(c.acknowledged) > quiet
		c.mu.Unlock()
		if stuck || !run.Sleep(ctx, 5*time.Millisecond) {
			return false
		}
	}
	return true
}

// Behind counts the holders that lack something of this node.
func (c *Copier) Behind() int {
	plan := c.plan()
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(plan, func(to nodes.Run, streams []eventlog.Stream) bool { return c.target(to).has(streams) })
	return len(plan)
}

// Receivers names the other nodes that take copies.
func (c *Copier) Receivers() (names []string) {
	for _, r := range c.ring() {
		if r != c.Cluster.Self() {
			names = append(names, r.Node)
		}
	}
	return names
}

func (t *target) has(streams []eventlog.Stream) bool {
	return !t.busy && !slices.ContainsFunc(streams, func(s eventlog.Stream) bool { return !t.replica.Has(s) })
}

// target is called with mu held.
func (c *Copier) target(of nodes.Run) *target {
	if c.targets[of] == nil {
		c.targets[of] = &target{replica: c.Log.NewReplica()}
	}
	return c.targets[of]
}

// ring lists the nodes that can hold streams, by name.
func (c *Copier) ring() []nodes.Run {
	ring := c.Cluster.Others()
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.targets, func(r nodes.Run, _ *target) bool { return !slices.Contains(ring, r) })
	ring = slices.DeleteFunc(ring, func(r nodes.Run) bool { return c.target(r).unsupported })
	if !c.leaving {
		ring = append(ring, c.Cluster.Self())
	}
	slices.SortFunc(ring, func(a, b nodes.Run) int { return cmp.Compare(a.Node, b.Node) })
	return ring
}

func holders(ring []nodes.Run, s eventlog.Stream) (list []nodes.Run) {
	first, _ := slices.BinarySearchFunc(ring, s.Node, func(r nodes.Run, name string) int { return cmp.Compare(r.Node, name) })
	for i := range min(holderCount, len(ring)) {
		list = append(list, ring[(first+i)%len(ring)])
	}
	return list
}

// ended reports whether the run that appended a stream is over, as far as this node knows.
func (c *Copier) ended(s eventlog.Stream) bool {
	return s.ID != c.Log.Own() && (s.Local || s.Node == c.Cluster.Self().Node || c.Cluster.Lost(s.Run))
}

// plan has the streams that this node copies, by their other holders.
func (c *Copier) plan() map[nodes.Run][]eventlog.Stream {
	plan, ring := map[nodes.Run][]eventlog.Stream{}, c.ring()
	for _, s := range c.Log.Streams() {
		if s.Local || c.ended(s) {
			for _, to := range holders(ring, s) {
				plan[to] = append(plan[to], s)
			}
		}
	}
	delete(plan, c.Cluster.Self())
	return plan
}

// round starts the transfers that are due, and returns Behind.
func (c *Copier) round(g *run.Group) (behind int) {
	plan := c.plan()
	c.mu.Lock()
	defer c.mu.Unlock()
	for to, streams := range plan {
		t := c.target(to)
		if t.has(streams) {
			continue
		}
		behind++
		if !t.busy && !time.Now().Before(t.retryAt) {
			t.busy = g.Go("copy", func(ctx context.Context) error {
				c.finish(to, t, g.Try("copy", func() error { return c.transfer(ctx, to, t, streams) }))
				return nil
			})
		}
	}
	return behind
}

// transfer sends batches for one period. The current stream comes first, so that a long transfer of
// old streams does not delay new events.
func (c *Copier) transfer(ctx context.Context, to nodes.Run, t *target, streams []eventlog.Stream) error {
	if i := slices.IndexFunc(streams, func(s eventlog.Stream) bool { return s.ID == c.Log.Own() }); i > 0 {
		streams[0], streams[i] = streams[i], streams[0]
	}
	for began := time.Now(); time.Since(began) < copyPeriod; {
		batch := t.replica.Next(streams)
		if len(batch.Updates) == 0 {
			return t.replica.Acknowledge(batch, nil)
		}
		err := c.send(ctx, to.Node, t, batch)
		if err != nil {
			return err
		}
		c.mu.Lock()
		c.acknowledged = time.Now()
		c.mu.Unlock()
	}
	return nil
}

func (c *Copier) send(ctx context.Context, node string, t *target, batch eventlog.Batch) error {
	body, err := c.Cluster.Ask(ctx, node, RequestCopy, encodeCopy(t.process, batch.Updates))
	var response copyResponse
	if err == nil {
		err = json.Unmarshal(body, &response)
	}
	if err != nil {
		return err
	}
	restarted := t.process != 0 && t.process != response.From
	t.process = response.From
	if restarted {
		t.replica = c.Log.NewReplica()
		return nil
	}
	return t.replica.Acknowledge(batch, response.Marks)
}

func (c *Copier) finish(to nodes.Run, t *target, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t.busy = false
	t.unsupported = errors.Is(err, nodes.ErrUnsupported)
	if err == nil {
		t.failures = 0
		return
	}
	t.retryAt = time.Now().Add(retryDelay)
	t.failures++
	if t.failures >= 10 { // fewer accompany every loss of a node, which the cluster logs
		c.problems.Log(slog.LevelWarn, to.Node, "cannot copy events to another node", "node", to.Node, "error", err)
	}
}
