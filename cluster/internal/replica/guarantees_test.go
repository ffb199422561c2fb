package replica

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
)

// history makes random writes during random faults, and holds the nodes to what was acknowledged.
type history struct {
	*sim
	random  *rand.Rand
	serial  int
	pending []pendingWrite
	// acknowledged maps "room", "room/peer", and "room/peer/name" for a revoked permission or a muted
	// track, to whether it must exist. A path with an unacknowledged deletion is absent.
	acknowledged map[string]bool
	doomed       map[string]bool // paths whose deletion was requested
	log          []string
	persistent   bool // the rooms are, and the nodes have disks
}

type pendingWrite struct {
	node   *simNode
	room   room.ID
	ticket Ticket
	path   string
	exists bool
}

// One fault at a time: the guarantees hold during it, when a node becomes ready, and afterwards.
func TestGuaranteesUnderRandomFaults(t *testing.T) {
	seeds := uint64(12)
	if testkit.Soak() {
		seeds = 3000
	}
	faults := map[string]func(*history, int){
		"kill": (*history).kill, "restart": (*history).restart, "absence": (*history).absence,
		"partial partition": (*history).partialPartition, "one-way partition": (*history).oneWayPartition,
	}
	names := slices.Sorted(maps.Keys(faults))
	eachSeed(t, seeds, func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 1))
		h := &history{sim: newSim(t, 2+random.IntN(3)), random: random, acknowledged: map[string]bool{}, doomed: map[string]bool{}}
		for range 6 {
			h.work(25, h.nodes...)
			name, i := names[random.IntN(len(names))], random.IntN(len(h.nodes))
			h.log = append(h.log, fmt.Sprintf("seed %d: %s of n%d among %d", seed, name, i, len(h.nodes)))
			faults[name](h, i)
			h.heal()
			h.settle()
			h.check("afterwards", h.nodes...)
			h.checkAgreement(nil)
		}
		h.pass(10 * time.Minute)
		for _, n := range h.nodes {
			if retained, _ := n.Tombstones.Count(); retained > 0 {
				t.Fatalf("%s keeps %d tombstones although no node is absent: %q", n.self, retained, h.log)
			}
		}
	})
}

func (h *history) settle() {
	h.run(5)
	h.acknowledge()
}

func (h *history) pass(d time.Duration) {
	for end := h.now.Add(d); h.now.Before(end); h.run(1) {
		h.now = h.now.Add(d / 8)
	}
}

// work makes writes on some nodes, while few messages arrive.
func (h *history) work(writes int, nodes ...*simNode) {
	for range writes {
		h.relink()
		h.write(nodes[h.random.IntN(len(nodes))])
		for range h.random.IntN(3 * len(h.nodes) * len(h.nodes)) {
			if len(h.queue) > 0 {
				h.deliver(h.random.IntN(len(h.queue)))
			}
		}
		h.acknowledge()
	}
}

func (h *history) write(n *simNode) {
	h.serial++
	w := pendingWrite{node: n, room: room.ID(fmt.Sprint("r", h.serial)), exists: true}
	dice, peer := h.random.IntN(12), ""
	if visible := slices.DeleteFunc(slices.Clone(n.order), func(s *state) bool { return !s.Visible() }); len(visible) > 0 && dice > 0 {
		w.room = visible[h.random.IntN(len(visible))].ID
	}
	r, err := n.Get(w.room)
	if w.path = string(w.room); len(r.Peers) > 0 && dice > 4 {
		peer = r.Peers[h.random.IntN(len(r.Peers))].ID
		w.path += "/" + peer
	}
	switch {
	case err != nil:
		err = n.Create(room.Config{RoomID: w.room, Persistent: h.persistent})
	case dice == 1:
		w.exists, err = false, n.Delete(w.room, false)
	case peer == "":
		w.path += fmt.Sprint("/p", h.serial)
		_, err = n.AddPeer(w.room, fmt.Sprint("p", h.serial), room.PeerConfig{})
	case dice == 5:
		w.exists, err = false, n.RemovePeer(w.room, peer, "")
	case dice < 8:
		n.connect(w.room, peer)
		n.Observe(peer, room.TrackAdded{ID: w.room, Track: room.Track{ID: fmt.Sprint("t", h.serial)}}, "")
		h.flush()
		w.path += fmt.Sprint("/t", h.serial)
		err = n.Do(w.room, room.MuteTrack{Peer: peer, Track: fmt.Sprint("t", h.serial), Muted: true})
	default:
		var revoked room.Permissions
		name := slices.Sorted(maps.Keys(revoked.ByName()))[h.random.IntN(len(revoked.ByName()))]
		*revoked.ByName()[name], w.path = new(false), w.path+"/"+name
		err = n.Do(w.room, room.SetPermissions{Peer: peer, Permissions: revoked})
	}
	if err != nil {
		return
	}
	if !w.exists {
		h.doomed[w.path] = true
	}
	w.ticket = n.Streams.Confirm(w.room)
	h.pending = append(h.pending, w)
}

func (h *history) acknowledge() {
	h.pending = slices.DeleteFunc(h.pending, func(w pendingWrite) bool {
		if !slices.Contains(h.nodes, w.node) {
			return true
		}
		done := w.node.Streams.Alone() || w.node.Streams.Confirmed(w.room, w.ticket)
		if done && w.node.disk != nil {
			w.node.simDisk().flush()
		}
		if done && (!w.exists || !h.doomed[w.path]) {
			h.acknowledged[w.path] = w.exists
		}
		return done
	})
}

func (n *simNode) has(path string) bool {
	parts := strings.Split(path, "/")
	if len(parts) == 1 {
		_, ok := n.Home(room.ID(path))
		return ok
	}
	p, err := n.Peer(room.ID(parts[0]), parts[1])
	if err != nil || len(parts) == 2 {
		return err == nil
	}
	if field := p.Permissions.Value.ByName()[parts[2]]; field != nil {
		return *field != nil && !**field
	}
	return slices.Contains(p.Muted(), parts[2])
}

func (h *history) check(when string, nodes ...*simNode) {
	h.t.Helper()
	for path, want := range h.acknowledged {
		parts := append(strings.Split(path, "/"), "")
		if want && (h.doomed[parts[0]] || h.doomed[parts[0]+"/"+parts[1]]) {
			continue
		}
		for _, n := range nodes {
			if n.has(path) != want {
				h.t.Fatalf("%s, %s on %s: exists is %t, but the opposite was acknowledged\n%s", when, path, n.self, !want, strings.Join(h.log, "\n"))
			}
		}
	}
}

func (h *history) others(i int) []*simNode { return slices.Delete(slices.Clone(h.nodes), i, i+1) }

// kill loses a node's last messages, and then the node.
func (h *history) kill(i int) {
	h.settle()
	for _, o := range h.others(i) {
		h.stalled[link{h.nodes[i], o}] = h.random.IntN(3) > 0
	}
	h.work(8, h.nodes[i])
	h.nodes[i].side = 1
	h.catchUp(h.start(i), false)
}

// restart stops a node gracefully, and the next one as soon as the first is connected again.
func (h *history) restart(i int) {
	h.settle()
	next := (i + 1) % len(h.nodes)
	first := h.start(i)
	first.starting = true
	for h.relink(); h.nodes[next].Streams.OnlyCopy(); {
		h.deliver(h.random.IntN(len(h.queue)))
	}
	second := h.start(next)
	second.starting = true
	h.catchUp(first, false)
	h.catchUp(second, false)
}

// catchUp runs a starting node until it is ready, over a slow network and perhaps without a
// connection to one node.
func (h *history) catchUp(n *simNode, busy bool) {
	n.starting = true
	// A real node's timers use a monotonic clock, so the time must not go back after the first Tick.
	if skew := time.Duration(h.random.IntN(20)-10) * time.Minute; skew > 0 || !n.ticked {
		n.skew = skew
	}
	others := slices.DeleteFunc(slices.Clone(h.nodes), func(o *simNode) bool { return o == n || o.side != n.side })
	if busy && len(others) > 1 {
		h.cut[link{n, others[0]}] = h.random.IntN(2) == 0
	}
	for step := 0; ; step++ {
		h.relink()
		if complete, _ := n.Streams.CaughtUp(); complete {
			break
		}
		if step > 10_000 {
			h.t.Fatalf("%s never catches up: %q", n.self, h.log)
		}
		if len(h.queue) > 0 {
			h.deliver(h.random.IntN(len(h.queue)))
		} else {
			h.run(1)
		}
	}
	if n.starting = false; busy {
		h.check("when it is ready", n)
	}
	clear(h.cut)
}

// absence keeps a node away for hours, while all others restart and both sides change rooms.
func (h *history) absence(i int) {
	h.settle()
	away := h.nodes[i]
	away.side = 1
	for range 2 {
		h.work(15, h.others(i)...)
		h.settle()
		h.pass(2 * time.Hour)
		for j := range h.nodes {
			if j != i && len(h.nodes) > 2 {
				h.catchUp(h.start(j), true)
				h.settle()
			}
			h.nodes[j].prove()
		}
	}
	h.work(15, h.nodes...)
	h.settle()
	h.pass(2 * time.Hour)
}

func (h *history) partialPartition(i int) {
	h.cut[link{h.nodes[i], h.nodes[(i+1)%len(h.nodes)]}] = true
	h.converges()
}

func (h *history) oneWayPartition(i int) {
	h.stalled[link{h.nodes[i], h.nodes[(i+1)%len(h.nodes)]}] = true
	h.converges()
}

func (h *history) converges() {
	for range 2 {
		h.work(20, h.nodes...)
		if h.settle(); len(h.nodes) > 2 {
			h.check("during the partition", h.nodes...)
			h.checkAgreement(nil)
		}
	}
}
