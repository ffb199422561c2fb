package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/bus"
	"github.com/fjord-media/fjord/cluster/internal/cordon"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/gateway"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/dist"
	"github.com/fjord-media/fjord/node/etf"
)

// fakeNet is a network in memory. All nodes are linked unless cut.
type fakeNet struct {
	mu    sync.Mutex
	nodes map[string]*fakeNode
	cut   map[[2]string]bool

	// Options of the members that are added.
	routing    Routing
	usageLimit time.Duration

	waits      sync.Once
	performing sync.WaitGroup // what nodes do for others
}

func newFakeNet() *fakeNet {
	return &fakeNet{nodes: map[string]*fakeNode{}, cut: map[[2]string]bool{}}
}

// fakeNode is one node of it.
type fakeNode struct {
	gateway.Node // nil: no test exposes an actor on it

	calling func(function string) // runs on the goroutine of each Multicall

	net  *fakeNet
	name string

	mu     sync.Mutex
	funs   map[string]fishjam.Function
	gen    map[string]func(ctx context.Context, from string, req etf.Term) (etf.Term, error)
	subs   []func(node.NodeEvent)
	linked map[string]bool
	dead   bool
	thaw   chan struct{} // not nil: frozen until closed
	delay  time.Duration
	before func(what string) // called before each function
	calls  map[string]int
	refuse map[string]error // dials that fail
}

func (f *fakeNet) add(name string) *fakeNode {
	n := &fakeNode{
		net: f, name: name, funs: map[string]fishjam.Function{}, linked: map[string]bool{}, calls: map[string]int{},
		gen:    map[string]func(context.Context, string, etf.Term) (etf.Term, error){},
		refuse: map[string]error{},
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.nodes[name] = n
	return n
}

func (f *fakeNet) find(name string) *fakeNode {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.nodes[name]
}

// link links two nodes, a having dialled.
func (f *fakeNet) link(a, b string) {
	x, y := f.find(a), f.find(b)
	x.event(node.NodeEvent{Node: b, Up: true, Dialled: true})
	y.event(node.NodeEvent{Node: a, Up: true})
}

// unlink ends the link of two nodes.
func (f *fakeNet) unlink(a, b string, reason error) {
	f.find(a).event(node.NodeEvent{Node: b, Reason: reason})
	f.find(b).event(node.NodeEvent{Node: a, Reason: reason})
}

// kill ends a node: its links are gone, nothing runs on it any more.
func (f *fakeNet) kill(name string) {
	n := f.find(name)
	n.mu.Lock()
	n.dead = true
	var peers []string
	for p := range n.linked {
		peers = append(peers, p)
	}
	n.linked = map[string]bool{}
	n.mu.Unlock()
	for _, p := range peers {
		f.find(p).event(node.NodeEvent{Node: name, Reason: node.ErrClosedByPeer})
	}
}

func (n *fakeNode) event(ev node.NodeEvent) {
	n.mu.Lock()
	if n.linked[ev.Node] == ev.Up {
		n.mu.Unlock()
		return
	}
	if ev.Up {
		n.linked[ev.Node] = true
	} else {
		delete(n.linked, ev.Node)
	}
	subs := slices.Clone(n.subs)
	n.mu.Unlock()
	for _, fn := range subs {
		fn(ev)
	}
}

func (n *fakeNode) freeze() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.thaw = make(chan struct{})
}

func (n *fakeNode) unfreeze() {
	n.mu.Lock()
	defer n.mu.Unlock()
	close(n.thaw)
	n.thaw = nil
}

// hook has fn called before each function that runs on the node.
func (n *fakeNode) hook(fn func(what string)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.before = fn
}

func (n *fakeNode) Name() string { return n.name }

func (n *fakeNode) Nodes() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var names []string
	for p := range n.linked {
		names = append(names, p)
	}
	slices.Sort(names)
	return names
}

func (n *fakeNode) Connect(_ context.Context, name string) (bool, error) {
	n.mu.Lock()
	n.calls["connect "+name]++
	err, linked := n.refuse[name], n.linked[name]
	n.mu.Unlock()
	peer := n.net.find(name)
	switch {
	case err != nil:
		return false, fmt.Errorf("connect to %s: %w", name, err)
	case linked:
		return false, nil
	case peer == nil || peer.isDead():
		return false, fmt.Errorf("connect to %s: %w", name, node.ErrNotRegistered)
	}
	n.net.link(n.name, name)
	return true, nil
}

func (n *fakeNode) isDead() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.dead
}

func (n *fakeNode) count(what string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.calls[what]
}

func (n *fakeNode) Subscribe(fn func(node.NodeEvent)) func() {
	n.mu.Lock()
	n.subs = append(n.subs, fn)
	n.mu.Unlock()
	for _, p := range n.Nodes() {
		fn(node.NodeEvent{Node: p, Up: true})
	}
	return func() {}
}

// perform has a peer do something: the request arrives even when the caller
// has given up, as on a real link.
func (n *fakeNode) perform(ctx context.Context, name, what string, fn func(peer *fakeNode) (etf.Term, error)) (etf.Term, error) {
	peer := n.net.find(name)
	n.mu.Lock()
	linked := n.linked[name]
	n.mu.Unlock()
	if peer == nil || !linked {
		return nil, node.ErrNoConnection
	}
	type answer struct {
		t   etf.Term
		err error
	}
	done := make(chan answer, 1)
	n.net.performing.Go(func() {
		peer.mu.Lock()
		thaw, delay, before := peer.thaw, peer.delay, peer.before
		peer.calls[what]++
		peer.mu.Unlock()
		if thaw != nil {
			<-thaw
		}
		if delay > 0 {
			time.Sleep(delay)
		}
		if before != nil {
			before(what)
		}
		if peer.isDead() {
			done <- answer{err: node.ErrNoConnection}
			return
		}
		t, err := fn(peer)
		if peer.isDead() {
			err = node.ErrNoConnection
		}
		done <- answer{t, err}
	})
	select {
	case a := <-done:
		return a.t, a.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (n *fakeNode) Call(ctx context.Context, name, module, function string, args ...etf.Term) (etf.Term, error) {
	return n.perform(ctx, name, module+":"+function, func(peer *fakeNode) (etf.Term, error) {
		peer.mu.Lock()
		fn := peer.funs[fmt.Sprintf("%s:%s/%d", module, function, len(args))]
		peer.mu.Unlock()
		if fn == nil {
			return nil, node.ErrUndef
		}
		return fn(ctx, node.Caller{Node: n.name}, args)
	})
}

func (n *fakeNode) Multicall(ctx context.Context, peers []string, module, function string, args ...etf.Term) []node.Result {
	if n.calling != nil {
		n.calling(function)
	}
	results := make([]node.Result, len(peers))
	var wg sync.WaitGroup
	for i, p := range peers {
		wg.Go(func() {
			t, err := n.Call(ctx, p, module, function, args...)
			results[i] = node.Result{Node: p, Value: t, Err: err}
		})
	}
	wg.Wait()
	return results
}

func (n *fakeNode) GenCall(ctx context.Context, peer, name string, request etf.Term) (etf.Term, error) {
	return n.perform(ctx, peer, "gen "+name, func(peer *fakeNode) (etf.Term, error) {
		peer.mu.Lock()
		fn := peer.gen[name]
		peer.mu.Unlock()
		if fn == nil {
			return nil, node.ErrNoProc
		}
		return fn(context.WithoutCancel(ctx), n.name, request)
	})
}

func (n *fakeNode) Handle(module, function string, arity int, fn fishjam.Function) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.funs[fmt.Sprintf("%s:%s/%d", module, function, arity)] = fn
}

func (n *fakeNode) HandleQuick(module, function string, arity int, fn fishjam.Function) {
	n.Handle(module, function, arity, fn)
}

// fakeLocal is rooms without actors.
type fakeLocal struct {
	Local
	address string

	mu     sync.Mutex
	rooms  map[room.ID]room.Room
	tracks int
	fail   error
	made   int

	draining bool
}

func newFakeLocal(address string) *fakeLocal {
	return &fakeLocal{address: address, rooms: map[room.ID]room.Room{}}
}

func (l *fakeLocal) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	if err := ctx.Err(); err != nil {
		return room.Created{}, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fail != nil {
		return room.Created{}, l.fail
	}
	if l.draining {
		return room.Created{}, room.ErrDraining
	}
	if cfg.RoomID == "" {
		cfg.RoomID = room.NewID()
	}
	if _, ok := l.rooms[cfg.RoomID]; ok {
		return room.Created{}, fmt.Errorf("create room %s: %w", cfg.RoomID, room.ErrExists)
	}
	r := room.Room{ID: cfg.RoomID, Config: cfg}
	l.rooms[cfg.RoomID] = r
	l.made++
	return room.Created{Room: r, Address: l.address}, nil
}

func (l *fakeLocal) Get(_ context.Context, id room.ID) (room.Room, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r, ok := l.rooms[id]; ok {
		return r, nil
	}
	return room.Room{}, room.ErrNotFound
}

func (l *fakeLocal) List(context.Context) ([]room.Room, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []room.Room
	for _, r := range l.rooms {
		all = append(all, r)
	}
	return all, nil
}

func (l *fakeLocal) Delete(_ context.Context, id room.ID) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, ok := l.rooms[id]; !ok {
		return room.ErrNotFound
	}
	delete(l.rooms, id)
	return nil
}

func (l *fakeLocal) Has(id room.ID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, ok := l.rooms[id]
	return ok
}

func (l *fakeLocal) Usage() room.Usage {
	l.mu.Lock()
	defer l.mu.Unlock()
	return room.Usage{Rooms: len(l.rooms), ForwardedTracks: l.tracks}
}

func (l *fakeLocal) Life(ctx context.Context, id room.ID) (int64, error) {
	_, err := l.Get(ctx, id)
	return 0, err
}

func (*fakeLocal) Moderate(context.Context, room.ID, room.Action) error { return room.ErrNoModeration }

func (*fakeLocal) PeerCount() int { return 0 }

func (l *fakeLocal) Draining() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.draining
}

// drain has it refuse new rooms.
func (l *fakeLocal) drain(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.draining = on
}

// total counts the rooms ever made.
func (l *fakeLocal) total() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.made
}

func (l *fakeLocal) count() int { return l.Usage().Rooms }

// fakeMember is a Fjord node of a fakeNet: router, room server and rooms.
type fakeMember struct {
	*fakeNode
	*Cluster // only its parts: it is not started
	local    *fakeLocal
	log      *logtest.Book
}

// addMember makes a Fjord node, linked with nobody.
func (f *fakeNet) addMember(t testing.TB, name string) *fakeMember {
	t.Helper()
	// Once all groups have ended: a bubble may not end before what callers gave up.
	f.waits.Do(func() { t.Cleanup(f.performing.Wait) })
	n := f.add(name)
	m := &fakeMember{fakeNode: n, local: newFakeLocal(name + ":4000"), log: &logtest.Book{}}
	log := slog.New(m.log)
	group := run.NewGroup(t.Context(), name, log)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
		defer cancel()
		if err := group.StopAndWait(ctx); err != nil {
			t.Error(err)
		}
	})
	c := &Cluster{node: n, log: log, group: group, bus: bus.PortOf(NewBus()), cordons: cordon.Open("", log)}
	m.Cluster = c
	handler, err := c.makeParts(Options{Local: m.local, Address: m.local.address, Routing: f.routing, UsageLimit: f.usageLimit}, nil)
	if err != nil {
		t.Fatal(err)
	}
	handler.Ready = func() bool { return true }
	handler.Advertised = fishjam.Info{Version: "test", Address: m.local.address}
	server := fishjam.Serve(n, handler, func() etf.Pid { return etf.Pid{Node: etf.Atom(name)} }, log)
	for _, d := range fishjam.Dialects() {
		if d.Registered() == "" {
			continue
		}
		n.gen[d.Registered()] = func(ctx context.Context, from string, req etf.Term) (etf.Term, error) {
			answer, known := server.Request(ctx, from, req, d)
			if !known {
				return nil, &node.RemoteError{Class: node.ClassExit, Reason: etf.Atom("function_clause")}
			}
			return answer, nil
		}
	}
	n.Subscribe(func(ev node.NodeEvent) {
		server.Linked(ev.Node)
		m.creator.Balancer.Reset(ev.Node)
		if ev.Up {
			m.members.Up(ev.Node, ev.Creation)
		} else {
			m.members.Down(ev.Node)
		}
	})
	return m
}

// mesh makes n linked Fjord nodes that know each other.
func (f *fakeNet) mesh(t testing.TB, names ...string) []*fakeMember {
	t.Helper()
	var all []*fakeMember
	for _, name := range names {
		all = append(all, f.addMember(t, name))
	}
	for i, a := range names {
		for _, b := range names[i+1:] {
			f.link(a, b)
		}
	}
	for _, m := range all {
		m.probeAll(t)
	}
	return all
}

func (m *fakeMember) probeAll(t testing.TB) {
	t.Helper()
	for _, p := range m.fakeNode.Nodes() {
		m.client.Probe(t.Context(), p)
	}
}

func (*fakeNode) LinkPath(string) dist.Path { return dist.Path{} }

func (*fakeNode) NodesBeside(context.Context, string) ([]string, error) { return nil, nil }
