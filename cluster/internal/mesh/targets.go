package mesh

import (
	"errors"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/discovery"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node"
)

// Targets keeps each strategy's last targets. It outlives the actors that write
// and read it, so that a restarted one continues where its predecessor ended.
type Targets struct {
	mu       sync.Mutex
	targets  map[string]map[string]time.Time // by strategy and node: when it was named
	prefixes map[string]string               // by strategy: discovery.Targets.Prefix
}

// NewTargets makes an empty one.
func NewTargets() *Targets {
	return &Targets{targets: map[string]map[string]time.Time{}, prefixes: map[string]string{}}
}

// Put stores what a strategy published and reports whether that changed anything.
// What targets that are not complete leave out stays wanted for forgetAfter: a name
// server may fail to answer one of our questions for ever.
func (b *Targets) Put(strategy string, t discovery.Targets) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	old, known := b.targets[strategy]
	names := make(map[string]time.Time, len(t.Nodes))
	if !t.Complete {
		for name, named := range old {
			if now.Sub(run.SilentSince(named)) < forgetAfter {
				names[name] = named
			}
		}
	}
	for _, name := range t.Nodes {
		names[name] = now
	}
	b.targets[strategy], b.prefixes[strategy] = names, t.Prefix
	same := func(time.Time, time.Time) bool { return true }
	return !known || !maps.EqualFunc(names, old, same)
}

// covers reports whether some strategy would list the node if it existed.
func (b *Targets) covers(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, prefix := range b.prefixes {
		if prefix != "" && strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// Delists is PeerStatus.Delisted for a node that no strategy names.
func (b *Targets) Delists(name string) bool { return b.covers(name) || b.covers(otherDefault(name)) }

// published counts the strategies that have published.
func (b *Targets) published() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.targets)
}

// union is every name that some strategy wants.
func (b *Targets) union() map[string]bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := map[string]bool{}
	for names := range maps.Values(b.targets) {
		for name := range names {
			all[name] = true
		}
	}
	return all
}

// quietStrategyWait is how long a starting node waits for a strategy that has named no node, such as
// GOSSIP on the first node.
const quietStrategyWait = 2 * time.Second

// Exploration is how far a starting node has come in connecting to the nodes that discovery names.
type Exploration struct {
	Began      time.Time
	Strategies int
	covered    atomic.Int64 // one more than the strategies whose nodes are all decided; 0: some node is not
}

// Record is Options.Explored.
func (e *Exploration) Record(all bool, strategies int) {
	if !all {
		strategies = -1
	}
	e.covered.Store(int64(strategies) + 1)
}

// Done reports whether all those nodes are decided.
func (e *Exploration) Done() bool {
	covered := int(e.covered.Load()) - 1
	return covered >= e.Strategies || covered >= 0 && time.Since(e.Began) > quietStrategyWait
}

// ReachedEnough is Done for spanning rooms. Every acknowledged room has a copy on a second node, so a start waits
// only briefly for silent machines while they are at most half of the cluster, as in spanningRooms.outvoted.
func (e *Exploration) ReachedEnough(peers []PeerStatus, briefly time.Duration) bool {
	nodes, unreached, refused := 1, 0, false
	for _, p := range peers {
		if p.State == Up {
			nodes++
		} else if p.Wanted {
			nodes++
			unreached++
			refused = refused || errors.Is(p.Reason.Err, node.ErrCookieMismatch) // that node runs
		}
	}
	return e.Done() || (!refused && 2*unreached <= nodes && time.Since(e.Began) > briefly)
}
