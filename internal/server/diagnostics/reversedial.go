package diagnostics

import (
	"context"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	// reverseDialLimit bounds the look at all ways back. A node that is asked for its
	// overview has two seconds to answer.
	reverseDialLimit = 1200 * time.Millisecond
	// reverseDialEvery is how often a way is tried at most, however many people look.
	reverseDialEvery = 30 * time.Second
	// reverseRedial replaces it after a failure, so that a check soon passes once the port is open.
	reverseRedial = 5 * time.Second
	// reverseDialLatest is the latest start that leaves a dial enough of reverseDialLimit to prove a failure.
	reverseDialLatest  = 200 * time.Millisecond
	reverseDialsAtOnce = 16
)

// reverseDials are the ways to linked nodes that have made their link themselves. Should it
// break, a firewall that lets connections through in one direction only delays the next.
type reverseDials struct {
	mu    sync.Mutex
	known map[string]reverseDial
}

type reverseDial struct {
	tried time.Time
	err   error // why this node cannot dial the other
}

// check tries the ways that have not been tried lately, and returns what is wrong, by node.
func (w *reverseDials) check(ctx context.Context, nodes []cluster.NodeReport, reach func(ctx context.Context, name string) error) map[string]error {
	ctx, cancel := context.WithTimeout(ctx, reverseDialLimit)
	defer cancel()
	began := time.Now()
	known := map[string]reverseDial{} // without nodes that have gone
	var g run.Parallel
	g.SetLimit(reverseDialsAtOnce)
	var mu sync.Mutex
	for _, n := range nodes {
		name := n.PeerStatus.Node
		if n.State != cluster.Up || n.Dialled || n.Hidden {
			continue
		}
		if before, ok := w.before(name); ok {
			mu.Lock()
			known[name] = before
			mu.Unlock()
			continue
		}
		g.Go(func() error {
			if ctx.Err() != nil {
				return nil // next time
			}
			way := reverseDial{tried: time.Now()}
			way.err = reach(ctx, name)
			wasCutShort := way.err != nil && way.tried.Sub(began) > reverseDialLatest
			if wasCutShort {
				return nil
			}

			mu.Lock()
			defer mu.Unlock()
			known[name] = way
			return nil
		})
	}
	_ = g.Wait() // never fails
	w.mu.Lock()
	w.known = known
	w.mu.Unlock()
	wrong := map[string]error{}
	for name, way := range known {
		if way.err != nil {
			wrong[name] = way.err
		}
	}
	return wrong
}

// before is what was found out lately.
func (w *reverseDials) before(name string) (reverseDial, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	way, ok := w.known[name]
	if way.err != nil {
		return way, time.Since(way.tried) < reverseRedial
	}
	return way, ok && time.Since(way.tried) < reverseDialEvery
}
