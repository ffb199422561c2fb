package agents

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

var (
	testKeys = auth.Keys{Configured: []auth.Key{{Name: "other", Secret: "another secret"}, {Name: "key", Secret: "secret"}}}
	quiet    = slog.New(slog.DiscardHandler)
)

// world is three nodes on simulated time. Node 0 owns each new room.
type world struct {
	t      *testing.T
	actors *run.Group

	mu     sync.Mutex
	random *rand.Rand
	loss   float64 // of messages between nodes, and of confirmations
	nodes  [3]*node
	rooms  map[room.ID]room.Room
	owners map[room.ID][]int
	lives  map[room.ID]int64
	jobs   []*fakeJob
}

func simulate(t *testing.T, seed uint64, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{
			t: t, actors: run.NewGroup(t.Context(), "actors", quiet), random: rand.New(rand.NewPCG(seed, 0)),
			rooms: map[room.ID]room.Room{}, owners: map[room.ID][]int{}, lives: map[room.ID]int64{},
		}
		for i := range w.nodes {
			w.start(i)
		}
		defer time.Sleep(time.Minute)
		defer w.actors.Stop()
		test(w)
	})
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// after calls f with the lock.
func (w *world) after(d time.Duration, f func()) { time.AfterFunc(d, func() { w.locked(f) }) }

func open(t *testing.T, group *run.Group, cluster nodes.Cluster) *Service {
	t.Helper()
	s, err := Open(testKeys, group, sharedrecord.Options{Nodes: cluster, Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func (w *world) start(i int) {
	n := &node{w: w, index: i}
	n.agents = open(w.t, run.NewGroup(w.actors.Context(), "node", quiet), n)
	n.agents.Start(Cluster{Nodes: n, Rooms: remoteRooms{hostedRooms{n: n}}, Hosted: hostedRooms{n: n}, Owns: n.owns})
	w.locked(func() { w.nodes[i] = n })
}

func (w *world) node(i int) (n *node) {
	w.locked(func() { n = w.nodes[i] })
	return n
}

// restart kills a node, whose rooms the next one takes over.
func (w *world) restart(i int) {
	w.node(i).agents.group.Stop()
	w.locked(func() {
		for id, owners := range w.owners {
			if slices.Contains(owners, i) {
				w.owners[id] = []int{(i + 1) % len(w.nodes)}
			}
		}
	})
	time.Sleep(3 * time.Second)
	w.start(i)
}

func (w *world) travel() (lost bool) {
	var d time.Duration
	w.locked(func() {
		d, lost = time.Duration(w.random.Int64N(int64(250*time.Millisecond))), w.random.Float64() < w.loss
	})
	time.Sleep(d)
	return lost
}

func (w *world) notify(e room.Event) {
	for _, n := range w.nodes {
		n.agents.Notify(e)
	}
}

func (w *world) create(name string, agents ...*lkpb.RoomAgentDispatch) {
	if _, err := (rooms.Rooms{Service: hostedRooms{n: w.node(0)}}).Ensure(w.t.Context(), room.IDOfName("", name), &lkpb.CreateRoomRequest{Name: name, Agents: agents}); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) api() API {
	s := w.node(2).agents
	return API{Agents: s, Rooms: rooms.Rooms{Service: s.cluster.Rooms}, AutoCreate: true}
}

type node struct {
	nodes.Cluster
	w      *world
	index  int
	agents *Service
}

func (n *node) dead() bool      { return n.agents.group.Context().Err() != nil }
func (n *node) Self() nodes.Run { return nodes.Run{Node: fmt.Sprint(n.index)} }

func (n *node) Others() []nodes.Run {
	return []nodes.Run{{Node: fmt.Sprint((n.index + 1) % 3)}, {Node: fmt.Sprint((n.index + 2) % 3)}}
}

func (n *node) Ask(ctx context.Context, name, request string, args []byte) ([]byte, error) {
	to := n.w.node(int(name[0] - '0'))
	if n.dead() || n.w.travel() || to.dead() {
		return nil, room.ErrUnreachable
	}
	handlers := to.agents.Handlers()
	handlers[to.agents.leases.records.Request()] = to.agents.leases.records.Serve
	body, err := handlers[request](ctx, args)
	if n.w.travel() {
		return nil, room.ErrUnreachable
	}
	return body, err
}

func (*node) Expected() []nodes.Member { return nil }

func (n *node) Silent() []string { return nil }

func (n *node) AskAll(ctx context.Context, request string, args []byte) (replies []nodes.Reply) {
	for _, other := range n.Others() {
		body, err := n.Ask(ctx, other.Node, request, args)
		replies = append(replies, nodes.Reply{Node: other.Node, Body: body, Err: err})
	}
	return replies
}

func (n *node) owns(id room.ID) (owns bool) {
	n.w.locked(func() { owns = slices.Contains(n.w.owners[id], n.index) })
	return owns
}

type hostedRooms struct {
	room.Service
	n *node
}

func (h hostedRooms) Create(_ context.Context, cfg room.Config) (room.Created, error) {
	w, id := h.n.w, cfg.RoomID
	w.locked(func() {
		w.rooms[id], w.owners[id] = room.Room{ID: id, Attributes: roomattr.Decode(cfg.Attributes)}, []int{0}
		w.lives[id]++
		w.notify(room.RoomCreated{ID: id})
	})
	return room.Created{}, nil
}

func (h hostedRooms) Get(_ context.Context, id room.ID) (r room.Room, err error) {
	if h.n.w.locked(func() { r = h.n.w.rooms[id] }); r.ID == "" {
		err = room.ErrNotFound
	}
	return r, err
}

func (h hostedRooms) List(context.Context) (all []room.Room, _ error) {
	h.n.w.locked(func() {
		for _, r := range h.n.w.rooms {
			all = append(all, r)
		}
	})
	return all, nil
}

type remoteRooms struct{ hostedRooms }

func (r remoteRooms) Get(ctx context.Context, id room.ID) (room.Room, error) {
	if r.n.w.travel() {
		return room.Room{}, room.ErrUnreachable
	}
	defer r.n.w.travel()
	return r.hostedRooms.Get(ctx, id)
}

func (r remoteRooms) Life(ctx context.Context, id room.ID) (life int64, err error) {
	if _, err = r.Get(ctx, id); err == nil {
		r.n.w.locked(func() { life = r.n.w.lives[id] })
	}
	return life, err
}

func (r remoteRooms) Moderate(_ context.Context, id room.ID, action room.Action) error {
	w := r.n.w
	if !r.n.owns(id) && w.travel() || r.n.dead() {
		return room.ErrUnreachable
	}
	w.locked(func() {
		changed := w.rooms[id]
		changed.Attributes = roomattr.Apply(changed.Attributes, action.(room.SetAttributes).Changes)
		w.rooms[id] = changed
	})
	if w.travel() {
		return room.ErrUnconfirmed
	}
	return nil
}

func (r remoteRooms) DeletePeer(_ context.Context, _ room.ID, peer string) error {
	r.n.w.eachJob(func(j *fakeJob) {
		if j.Id == peer {
			j.end("removed", room.Removed)
		}
	})
	return nil
}
