package diagnostics

import (
	"sync"

	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/node/dist"
)

// The window for loss is counted in segments, because an idle connection sends only a few per minute.
const (
	minLossSegments = 50
	lossSegments    = 1000
)

// lossWindow gives the share of retransmissions among the last one to two thousand segments.
type lossWindow struct{ older, newer dist.Path }

func (w *lossWindow) add(now dist.Path) *float64 {
	if now.Segments < w.newer.Segments { // a new connection
		*w = lossWindow{}
	}
	if now.Segments-w.newer.Segments >= lossSegments {
		w.older, w.newer = w.newer, now
	}
	sent := now.Segments - w.older.Segments
	if sent < minLossSegments {
		return nil
	}
	return new(max(float64(now.Retransmitted)-float64(w.older.Retransmitted), 0) / float64(sent))
}

// pathMeter has a window for each connected member.
type pathMeter struct {
	mu      sync.Mutex
	windows map[string]lossWindow
}

func (m *pathMeter) measure(in *Inputs) (paths []overview.Path) {
	if in.Node == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	windows := map[string]lossWindow{}
	for _, member := range in.Cluster().Members() {
		tcp, window := in.Node.LinkPath(member.Node), m.windows[member.Node]
		p := overview.Path{From: in.Node.Name(), To: member.Node, Loss: window.add(tcp)}
		if tcp.RTT > 0 {
			p.RoundTrip = new(tcp.BaseRTT().Seconds())
		}
		if lag, ok := in.Cluster().ReplicationLag(member.Node); ok {
			p.ReplicationLag = new(lag.Seconds())
		}
		paths, windows[member.Node] = append(paths, p), window
	}
	m.windows = windows
	return paths
}
