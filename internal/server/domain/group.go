package domain

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const (
	requestStatus = "certificate_status"
	requestKeys   = "certificate_keys"
	requestHost   = "certificate_host"
	// silenceLimit is how long a node that does not respond can delay an order.
	silenceLimit = 10 * time.Second
)

// status is what a node tells the others. It contains no secret.
type status struct {
	Scope       string         `json:"scope"` // the name and the CA
	Run         nodes.Run      `json:"run"`
	Sequence    uint64         `json:"sequence"`
	Serving     bool           `json:"serving"` // its listeners respond to challenges
	Addresses   []netip.Addr   `json:"addresses,omitempty"`
	Certificate version        `json:"certificate"`
	Locking     bool           `json:"locking"` // it holds the lock, or is asking for it
	Challenge   []byte         `json:"challenge,omitempty"`
	Failure     *sharedFailure `json:"failure,omitempty"`
	Host        string         `json:"host,omitempty"` // only in requestHost: where it takes clients now

	heard time.Time
}

// group is the nodes of a cluster that have the same name and CA. Each owns its status, and
// keeps a copy of the others'. Nothing in it survives a restart.
type group struct {
	request string // that carries the status
	scope   string
	news    chan struct{} // another node has a new certificate or failure, or has begun to serve

	// Only the goroutine that calls exchange uses these.
	cluster     nodes.Cluster // nil: not distributed
	asked       []nodes.Run
	askedAt     time.Time
	silentSince time.Time // zero if every node responded to the last exchange

	mu     sync.Mutex
	own    status
	others map[string]status
}

func newGroup(request string, cfg config.Config) *group {
	scope := cfg.Domain + " " + caFolder(cfg)
	return &group{request: request, scope: scope, news: make(chan struct{}, 1), own: status{Scope: scope}, others: map[string]status{}}
}

func (g *group) update(change func(own *status)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.own)
	g.own.Sequence++
}

func (g *group) encode() ([]byte, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return json.Marshal(g.own)
}

// serve handles the group's request.
func (g *group) serve(_ context.Context, args []byte) ([]byte, error) {
	var s status
	if err := json.Unmarshal(args, &s); err != nil {
		return nil, err
	}
	g.record(s)
	return g.encode()
}

func (g *group) record(s status) {
	g.mu.Lock()
	defer g.mu.Unlock()
	old := g.others[s.Run.Node]
	if s.Scope != g.scope || s.Run.Node == "" || s.Run == old.Run && s.Sequence < old.Sequence {
		return
	}
	s.heard = time.Now()
	g.others[s.Run.Node] = s
	if s.Certificate != old.Certificate || s.Serving != old.Serving || s.Failure.id() != old.Failure.id() {
		select {
		case g.news <- struct{}{}:
		default:
		}
	}
}

// exchange sends this node's status to all others, and records theirs.
func (g *group) exchange(ctx context.Context) {
	args, err := g.encode()
	if g.cluster == nil || err != nil {
		return
	}
	g.asked, g.askedAt = g.cluster.Others(), time.Now()
	silent := g.cluster.Silent()
	for _, reply := range g.cluster.AskAll(ctx, g.request, args) {
		var s status
		if reply.Err == nil && json.Unmarshal(reply.Body, &s) == nil {
			g.record(s)
		} else if !errors.Is(reply.Err, nodes.ErrUnsupported) {
			silent = append(silent, reply.Node)
		}
	}
	if len(silent) == 0 {
		g.silentSince = time.Time{}
	} else if g.silentSince.IsZero() {
		g.silentSince = time.Now()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.others, func(node string, s status) bool {
		return s.heard.Before(g.askedAt) && (!slices.Contains(silent, node) || time.Since(s.heard) > silenceLimit)
	})
}

// refresh calls exchange if the members have changed, and periodically to repair lost messages.
func (g *group) refresh(ctx context.Context) {
	if g.cluster == nil {
		return
	}
	runs := g.cluster.Others()
	if time.Since(g.askedAt) >= clockEvery || g.uncertain() || len(runs) != len(g.asked) ||
		slices.ContainsFunc(runs, func(r nodes.Run) bool { return !slices.Contains(g.asked, r) }) {
		g.exchange(ctx)
	}
}

// uncertain reports whether a silent node may have the lock or a newer certificate.
func (g *group) uncertain() bool {
	return !g.silentSince.IsZero() && time.Since(g.silentSince) < silenceLimit
}

// members lists the other nodes, the most recently heard first.
func (g *group) members() []status {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.SortedFunc(maps.Values(g.others), func(a, b status) int { return b.heard.Compare(a.heard) })
}

// serving lists the other nodes that respond to challenges.
func (g *group) serving() (runs []nodes.Run) {
	for _, s := range g.members() {
		if s.Serving {
			runs = append(runs, s.Run)
		}
	}
	return runs
}

// challenge is the pending challenge of any node, or nil.
func (g *group) challenge() []byte {
	g.mu.Lock()
	own := g.own
	g.mu.Unlock()
	for _, s := range append([]status{own}, g.members()...) {
		if s.Challenge != nil {
			return s.Challenge
		}
	}
	return nil
}

// lock waits until no other node claims the lock. Each node sets its claim before it reads the
// others', so of two connected nodes at least one sees the other. In a conflict, the lowest name
// keeps its claim and the others withdraw. Each side of a partition can have a holder.
func (g *group) lock(ctx context.Context) error {
	for claim := true; ; {
		g.update(func(own *status) { own.Locking = claim })
		g.exchange(ctx)
		rivals := slices.DeleteFunc(g.members(), func(s status) bool { return !s.Locking })
		if claim && len(rivals) == 0 && !g.uncertain() {
			return nil
		}
		claim = !slices.ContainsFunc(rivals, func(s status) bool { return s.Run.Node < g.cluster.Self().Node })
		g.update(func(own *status) { own.Locking = claim })
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollEvery / 4):
		}
	}
}

func (g *group) unlock(ctx context.Context) {
	g.update(func(own *status) { own.Locking = false })
	g.exchange(ctx)
}
