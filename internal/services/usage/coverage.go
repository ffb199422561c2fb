package usage

// A node that is down may have counted while no other heard it. So each node keeps, for each other, the times for which
// it has all that node's minutes but the last. It passes them on with its records.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// coverageRequest has a coverageQuery, and its response is a coverageOf.
const coverageRequest = "usage_coverage"

const (
	coverageGroup, coverageName = "usage_coverage", "nodes"

	watchPeriod = 10 * time.Second
	// maxGap is the time that counts as covered although it is not, like the minute that a crash loses.
	maxGap = writePeriod
	// maxLag is the age of a copy up to which the records that a node sends keep it current.
	maxLag = 2 * writePeriod
	// maxSpans bounds the gaps of one node. Beyond it, the oldest ones grow together.
	maxSpans = 64
	// strangerLife is how long the spans of a node are kept that is not expected, because it may be entered later.
	strangerLife = 24 * time.Hour
)

// span is in Unix seconds.
type span struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// covered has sorted spans by node, more than maxGap apart. Its JSON is the format usage-coverage-1.
type covered map[string][]span

// add never changes a list in place.
func (c covered) add(node string, added ...span) {
	all := slices.Concat(c[node], added)
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.From, b.From) })

	var joined []span
	for _, s := range all {
		if last := len(joined) - 1; last >= 0 && s.From-joined[last].To <= int64(maxGap.Seconds()) {
			joined[last].To = max(joined[last].To, s.To)
		} else {
			joined = append(joined, s)
		}
	}
	if excess := len(joined) - maxSpans; excess > 0 {
		joined = slices.Delete(joined, 1, 1+excess)
	}
	c[node] = joined
}

// merge takes nothing for the future, which a clock that is ahead would claim.
func (c covered) merge(other covered, now time.Time) {
	for node, spans := range other {
		for _, s := range spans {
			if s.From <= now.Unix() {
				c.add(node, span{s.From, min(s.To, now.Unix())})
			}
		}
	}
}

// has reports whether a node can have counted nothing unknown between two times.
func (c covered) has(node string, from, to time.Time) bool {
	return !from.Before(to) || slices.ContainsFunc(c[node], func(s span) bool {
		return s.From <= from.Unix() && s.To >= to.Add(-maxGap).Unix()
	})
}

// coverage is this node's covered.
type coverage struct {
	store *statestore.Store

	mu      sync.Mutex
	covered covered
	copied  map[nodes.Run]time.Time // when the last whole copy from a run that responds has begun
	isSaved bool
}

func openCoverage(store *statestore.Store) (*coverage, error) {
	c := &coverage{store: store, covered: covered{}, copied: map[nodes.Run]time.Time{}, isSaved: true}
	text, err := store.Get(statestore.Shared, coverageGroup, coverageName)
	if err == nil && text != nil {
		err = json.Unmarshal(text, &c.covered)
	}
	if err != nil {
		return nil, fmt.Errorf("read the times of the other nodes' usage: %w", err)
	}
	return c, nil
}

func (c *coverage) read() covered {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.covered)
}

// observe covers the present for the nodes that send their records, and for those that do not run. Calls are less than
// maxGap apart, so only a time in which this node has not run, or has not known, stays open.
func (c *coverage) observe(cluster nodes.Cluster) (anyEnded bool) {
	others, expected, now := cluster.Others(), cluster.Expected(), time.Now()
	present := span{now.Unix(), now.Unix()}
	c.mu.Lock()
	defer c.mu.Unlock()

	maps.DeleteFunc(c.copied, func(r nodes.Run, at time.Time) bool { return !slices.Contains(others, r) || now.Sub(at) > maxLag })
	for r := range c.copied {
		c.covered.add(r.Node, present)
		c.isSaved = false
	}

	for _, m := range expected {
		if m.Ended {
			c.covered.add(m.Node, present)
			c.isSaved, anyEnded = false, true
		}
	}
	return anyEnded
}

// save follows the records that it covers, and the state file keeps that order.
func (c *coverage) save(cluster nodes.Cluster) {
	expected, now := cluster.Expected(), time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isSaved {
		return
	}

	maps.DeleteFunc(c.covered, func(node string, spans []span) bool {
		isExpected := slices.ContainsFunc(expected, func(m nodes.Member) bool { return m.Node == node })
		return !isExpected && now.Sub(time.Unix(spans[len(spans)-1].To, 0)) > strangerLife
	})
	text, _ := json.Marshal(c.covered) // plain data
	c.store.Put(statestore.Shared, coverageGroup, coverageName, text)
	c.isSaved = true
}

// coverageOf is the response to coverageRequest.
type coverageOf struct {
	Node    string  `json:"node"`
	Covered covered `json:"covered"`
}

type coverageQuery struct {
	// Fresh has the node first put its last minute into its records.
	Fresh bool `json:"fresh,omitzero"`
}

func (m *Meter) serveCoverage(_ context.Context, args []byte) ([]byte, error) {
	var q coverageQuery
	if err := json.Unmarshal(args, &q); err != nil {
		return nil, err
	}

	if q.Fresh {
		m.recounts.Do(m.count)
		m.putChanged()
	}
	return json.Marshal(coverageOf{m.nodes.Self().Node, m.coverage.read()})
}

// beforeCopy implements sharedrecord.Options.BeforeCopy. What the other node covers before the copy is in that copy.
func (m *Meter) beforeCopy(ctx context.Context, node string) (copied func(), _ error) {
	began, others := time.Now(), m.nodes.Others()
	theirs, err := nodes.Call[coverageOf](ctx, m.nodes, node, coverageRequest, []byte("{}"))
	if err != nil && !errors.Is(err, nodes.ErrUnsupported) {
		return nil, err
	}

	source := nodes.Run{Node: node}
	if i := slices.IndexFunc(others, func(r nodes.Run) bool { return r.Node == node }); i >= 0 {
		source = others[i]
	}

	delete(theirs.Covered, m.nodes.Self().Node)
	return func() {
		if isFirst := m.coverage.noteCopy(source, began, theirs.Covered); isFirst {
			m.coverage.save(m.nodes)
		}
	}, nil
}

// noteCopy reports whether it is the first copy since the source has begun to respond.
func (c *coverage) noteCopy(source nodes.Run, began time.Time, theirs covered) (isFirst bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.covered.merge(theirs, time.Now())
	c.covered.add(source.Node, span{0, began.Unix()})

	isFirst = c.copied[source].IsZero()
	c.copied[source], c.isSaved = began, false
	return isFirst
}
