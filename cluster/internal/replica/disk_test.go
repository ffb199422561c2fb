package replica

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/testkit"
)

// simDisk loses the writes that were not flushed when its node ends.
type simDisk struct {
	rooms  map[room.ID]map[string][]byte
	queued []func()
	writes int
}

func newDisk() *simDisk { return &simDisk{rooms: map[room.ID]map[string][]byte{}} }

func (d *simDisk) Update(id room.ID, records map[string][]byte) { d.write(id, records, false) }

func (d *simDisk) Replace(id room.ID, records map[string][]byte) { d.write(id, records, true) }

func (d *simDisk) write(id room.ID, records map[string][]byte, replace bool) {
	d.writes++
	d.queued = append(d.queued, func() {
		if replace || d.rooms[id] == nil {
			d.rooms[id] = map[string][]byte{}
		}
		for name, value := range records {
			d.rooms[id][name] = value
			if value == nil {
				delete(d.rooms[id], name)
			}
		}
		if len(d.rooms[id]) == 0 {
			delete(d.rooms, id)
		}
	})
}

func (d *simDisk) flush() {
	for _, write := range d.queued {
		write()
	}
	d.queued = nil
}

// backup is also the disk after a crash.
func (d *simDisk) backup() *simDisk {
	other := newDisk()
	for id, records := range d.rooms {
		other.rooms[id] = maps.Clone(records)
	}
	return other
}

func (n *simNode) simDisk() *simDisk { return n.disk.(*simDisk) }

// boot starts a node with a disk, in place of the one that is there.
func (s *sim) boot(i int, d *simDisk) *simNode {
	n := s.start(i)
	n.UseDisk(d)
	for _, id := range slices.Sorted(maps.Keys(d.rooms)) {
		if err := n.Restore(id, d.rooms[id]); err != nil {
			s.t.Fatal(err)
		}
	}
	return n
}

func newSimWithDisks(t *testing.T, nodes int) *sim {
	s := newSim(t, nodes)
	for i := range nodes {
		s.boot(i, newDisk())
	}
	s.run(2)
	return s
}

// restartAll stops all nodes, and starts them with their disks after a time.
func (s *sim) restartAll(after time.Duration) {
	s.now = s.now.Add(after)
	for i, n := range s.nodes {
		n.simDisk().flush()
		s.boot(i, n.simDisk().backup())
	}
	s.heal()
	s.run(3)
}

// One fault at a time, among them crashes of all nodes and disks from long ago: what was acknowledged
// of persistent rooms holds afterwards.
func TestGuaranteesWithDisks(t *testing.T) {
	seeds := uint64(12)
	if testkit.Soak() {
		seeds = 3000
	}
	faults := map[string]func(*history, int){
		"crash of all": (*history).crashAll, "crash of one": (*history).crashOne, "old disk": (*history).oldDisk,
		"old disk starts first": (*history).oldDiskFirst, "lost disk": (*history).kill, "partial partition": (*history).partialPartition,
	}
	names := slices.Sorted(maps.Keys(faults))
	eachSeed(t, seeds, func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 2))
		h := &history{sim: newSimWithDisks(t, 2+random.IntN(3)), random: random, acknowledged: map[string]bool{}, doomed: map[string]bool{}, persistent: true}
		for range 5 {
			h.work(20, h.nodes...)
			name, i := names[random.IntN(len(names))], random.IntN(len(h.nodes))
			h.log = append(h.log, fmt.Sprintf("seed %d: %s, n%d among %d", seed, name, i, len(h.nodes)))
			faults[name](h, i)
			if h.nodes[i].disk == nil { // kill has left it without one
				h.catchUp(h.boot(i, newDisk()), false)
			}
			h.heal()
			h.settle()
			h.check("afterwards", h.nodes...)
			h.checkAgreement(nil)
		}
	})
}

// A connection that a stop has cut counts from the next start, and not from each later one, whichever disk returns.
func TestNoDiskKeepsACutPeerAsConnected(t *testing.T) {
	s := newSimWithDisks(t, 3)
	_ = s.nodes[0].Create(room.Config{RoomID: "r", Persistent: true})
	_, _ = s.nodes[0].AddPeer("r", "p", room.PeerConfig{})
	s.nodes[0].connect("r", "p")
	s.run(2)
	s.restartAll(time.Minute)
	s.run(2 * 60)

	s.now = s.now.Add(2 * time.Hour)
	for i, n := range s.nodes {
		n.simDisk().flush()
		if away := s.boot(i, n.simDisk().backup()).rooms["r"].Passes().Away("p", s.now); len(away) > 0 {
			t.Errorf("the disk of node %d renews the pass: %+v", i, away)
		}
	}
}

// bootAll starts all nodes in a random order. Each may be ready before the next one starts.
func (h *history) bootAll(disks []*simDisk, order []int) {
	for i := range h.nodes {
		h.start(i).side = 100 + i
	}
	for _, i := range order {
		h.now = h.now.Add(time.Second)
		h.catchUp(h.boot(i, disks[i]), false)
		h.nodes[i].prove()
		h.run(h.random.IntN(3))
	}
}

func (h *history) backups() (disks []*simDisk) {
	for _, n := range h.nodes {
		disks = append(disks, n.simDisk().backup())
	}
	return disks
}

func (h *history) crashAll(int) { h.bootAll(h.backups(), h.random.Perm(len(h.nodes))) }

func (h *history) crashOne(i int) { h.catchUp(h.boot(i, h.nodes[i].simDisk().backup()), false) }

// age takes a node away for days, during which the others write and restart, and returns its disk.
func (h *history) age(i int) *simDisk {
	h.settle()
	h.nodes[i].simDisk().flush()
	old := h.nodes[i].simDisk().backup()
	h.start(i).side = 1
	for range 2 {
		h.work(20, h.others(i)...)
		h.settle()
		h.pass(48 * time.Hour)
		for j, n := range h.nodes {
			if j != i {
				n.simDisk().flush()
				h.catchUp(h.boot(j, n.simDisk().backup()), false)
				h.nodes[j].prove()
			}
		}
	}
	return old
}

func (h *history) oldDisk(i int) {
	n := h.boot(i, h.age(i))
	h.catchUp(n, false)
	h.check("when the old disk is ready", h.nodes...)
}

func (h *history) oldDiskFirst(i int) {
	h.boot(i, h.age(i)).side = 1
	order := slices.DeleteFunc(h.random.Perm(len(h.nodes)), func(j int) bool { return j == i })
	h.bootAll(h.backups(), append([]int{i}, order...))
}

func rooms(n *simNode) string {
	ids := n.Select("", func(room.ID, Node) bool { return true })
	slices.Sort(ids)
	return strings.Trim(fmt.Sprint(ids), "[]")
}

func TestWhichRoomsReturn(t *testing.T) {
	s := newSimWithDisks(t, 2)
	n := s.nodes[0]
	for _, id := range []room.ID{"explicit", "invited", "keyed", "plain"} {
		_ = n.Create(room.Config{RoomID: id, Persistent: id == "explicit"})
		_, _ = n.AddPeer(id, "p", room.PeerConfig{})
	}
	_ = n.Do("invited", room.Retain{Until: s.now.Add(time.Hour)})
	_ = n.Do("keyed", room.Retain{Peer: "p"})
	life, _ := n.Life("invited")
	s.run(1)
	s.outside = nil
	expect := func(when, want string) {
		t.Helper()
		for _, n := range s.nodes {
			if got := rooms(n); got != want {
				t.Fatalf("%s, %s has %q, want %q", when, n.self, got, want)
			}
		}
		s.checkAgreement(nil)
	}
	s.restartAll(time.Minute)
	expect("after a restart", "explicit invited keyed")
	s.webhooks("")
	if !s.nodes[1].Continues("invited", life) {
		t.Error("the invitation has ended")
	}
	old := s.nodes[1].simDisk().backup()
	_ = s.nodes[0].RemovePeer("keyed", "p", "")
	s.run(1)
	s.now = s.now.Add(time.Hour)
	s.run(2)
	expect("when all has expired", "explicit invited keyed")
	s.nodes[0].simDisk().flush()
	if stored := s.nodes[0].simDisk().rooms; stored["invited"] != nil || stored["plain"] != nil {
		t.Errorf("stored: %v", slices.Collect(maps.Keys(stored)))
	}
	s.nodes[1].disk = old
	s.restartAll(time.Minute)
	expect("after another restart, with a disk that has the stream key", "explicit")
}

func TestRestartWithTheSameCreation(t *testing.T) {
	s := newSimWithDisks(t, 1)
	n := s.nodes[0]
	_ = n.Create(room.Config{RoomID: "r", Persistent: true})
	n.SetComponents("r", []Component{{ID: "camera"}}, "", true)
	n.simDisk().flush()
	s.starts--
	n = s.boot(0, n.simDisk().backup())
	if len(n.metrics) > 0 {
		t.Error("it owns the room before it has heard the other nodes")
	}
	s.run(2)
	if d := n.Duties("r"); !d.Home || d.Components.Node == n.self {
		t.Errorf("the components would not start again: %+v", d)
	}
}

func TestConnectionsWriteLittle(t *testing.T) {
	s := newSimWithDisks(t, 2)
	n := s.nodes[0]
	for _, id := range []room.ID{"plain", "r"} {
		_ = n.Create(room.Config{RoomID: id, Persistent: id == "r"})
		_, _ = n.AddPeer(id, "p", room.PeerConfig{})
		n.connect(id, "p")
		if id == "plain" && n.simDisk().writes > 0 {
			t.Error("a room that is not persistent is written")
		}
	}
	before := n.simDisk().writes
	for i := range 10 {
		n.Observe("p", room.PeerMetadataUpdated{ID: "r", Metadata: i}, "")
	}
	s.run(100)
	if more := n.simDisk().writes - before; more > 0 {
		t.Errorf("%d writes", more)
	}
}

func TestRecreation(t *testing.T) {
	s := newSimWithDisks(t, 2)
	_ = s.nodes[0].Create(room.Config{RoomID: "r", MaxPeers: new(2)})
	_ = s.nodes[0].Create(room.Config{RoomID: "explicit", Persistent: true})
	for _, peer := range []string{"encoder", "old"} {
		_, _ = s.nodes[0].AddPeer("r", peer, room.PeerConfig{})
	}
	_ = s.nodes[0].Do("r", room.Retain{Peer: "encoder"})
	life, _ := s.nodes[0].Life("r")
	s.run(1)
	expect := func(when string, n *simNode, id room.ID, want error) {
		t.Helper()
		if err := n.Do(id, room.Recreate{Config: room.Config{MaxPeers: new(2), WebhookURL: new("http://new")}}); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", when, err, want)
		}
		s.run(1)
	}
	for i, n := range s.nodes {
		n.simDisk().flush()
		s.boot(i, n.simDisk().backup())
		s.run(3)
	}
	expect("after a rolling restart", s.nodes[0], "r", room.ErrExists)
	s.restartAll(time.Second)
	expect("explicit", s.nodes[0], "explicit", room.ErrExists)
	expect("after a restart of all", s.nodes[0], "r", nil)
	expect("again", s.nodes[1], "r", room.ErrExists)
	_, err := s.nodes[1].AddPeer("r", "new", room.PeerConfig{Life: life})
	r, _ := s.nodes[1].Get("r")
	if got := fmt.Sprint(factsOf([]room.Room{r})); err != nil || got != "[r r/encoder r/new]" || r.Config.WebhookURL == nil {
		t.Errorf("%v: %s, %+v", err, got, r.Config)
	}
}

func TestImportFromAnotherRoutingMode(t *testing.T) {
	s := newSimWithDisks(t, 1)
	n, e := s.nodes[0], roomrecord.Edit{Record: &roomrecord.Record{ID: "r"}, Clock: &roomrecord.Clock{Node: roomrecord.Local}, Now: s.now}
	e.Import(&room.StoredRoom{
		Config: room.Config{RoomID: "r"}, Life: 77, InvitedUntil: s.now.Add(time.Hour),
		Peers: []room.StoredPeer{{
			ID: "p", Identity: room.Identity{Subject: "ann"}, Muted: []string{"microphone"}, Manual: true, Subscribed: []string{"peer q"},
			Permissions: room.Permissions{PublishVideo: new(false)},
		}},
		Components: []room.StoredComponent{{ID: "c", Config: room.ComponentConfig{Type: "rtsp"}}},
		Removals:   room.StoredRemovals{Identities: map[string]int64{"bob": 5000}},
	})
	e.Save(n.disk)
	s.restartAll(time.Minute)
	n = s.nodes[0]
	p, err := n.Peer("r", "p")
	cfg := p.Config()
	if err != nil || !n.has("r/p/microphone") || !n.has("r/p/publishVideo") || cfg.Identity.Subject != "ann" || fmt.Sprint(cfg.Subscriptions.Peers) != "[q]" {
		t.Errorf("%v: %+v", err, p)
	}
	_, err = n.AddPeer("r", "b", room.PeerConfig{Identity: room.Identity{Subject: "bob"}, Issued: 4000})
	if d := n.Duties("r"); !errors.Is(err, room.ErrTokenRevoked) || !n.Continues("r", 77) || !d.Home || len(d.Components.List) != 1 {
		t.Errorf("%v: %+v", err, d)
	}
}

func TestStoredTombstonesOfARoomAreBounded(t *testing.T) {
	s := newSimWithDisks(t, 1)
	n := s.nodes[0]
	_ = n.Create(room.Config{RoomID: "r", Persistent: true})
	for i := range maxStoredPerRoom + 10 {
		s.now = s.now.Add(time.Millisecond)
		h := n.rooms["r"].Header
		n.commit(h, Peer{ID: fmt.Sprint(i), Life: h.Life.At, Added: n.Stamp(), Removed: write(n.Replica, &roomrecord.Removal{})})
	}
	s.now = s.now.Add(time.Hour)
	s.run(1)
	n.simDisk().flush()
	if n.Tombstones.Deleted("r", "9") || !n.Tombstones.Deleted("r", "10") || len(n.simDisk().rooms["r"]) != maxStoredPerRoom+2 {
		t.Errorf("%d records", len(n.simDisk().rooms["r"]))
	}
}

func TestNodeThatReturnsAloneTakesTheRoomsWithComponents(t *testing.T) {
	s := newSimWithDisks(t, 2)
	for _, id := range []room.ID{"idle", "show"} {
		wantError(t, s.nodes[0].Create(room.Config{RoomID: id, Persistent: true}), nil)
	}
	s.nodes[0].SetComponents("show", []Component{{ID: "camera"}}, "", true)
	s.run(2)
	s.nodes[1].simDisk().flush()
	n := s.boot(1, s.nodes[1].simDisk().backup())
	for began := s.now; s.now.Sub(began) < 2*OutageLimit; s.now = s.now.Add(time.Second) {
		n.Tick(Conditions{}) // unlike tick, it connects no nodes
		if show, idle := n.Duties("show").Home, n.Duties("idle").Home; idle || show != (s.now.Sub(began) >= OutageLimit) {
			t.Fatalf("after %v, it owns show: %t, idle: %t", s.now.Sub(began), show, idle)
		}
	}
}
