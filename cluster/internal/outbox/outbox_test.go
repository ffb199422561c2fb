package outbox

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
)

// sim is a cluster and a receiver of webhooks, in the hands of a test.
type sim struct {
	t        *testing.T
	now      time.Time
	nodes    []*simNode
	silent   Health   // of nodes that are not heard
	received []string // ids
}

type simNode struct {
	*Outbox
	sim      *sim
	name     replica.Node
	side     int // of a network partition
	skew     time.Duration
	full     bool
	draining bool
	inbox    map[replica.Node][][]byte
	queued   []Entry
	noted    []string
}

func newSim(t *testing.T, n int) *sim {
	s := &sim{t: t, now: time.Unix(1e9, 0), silent: Lost}
	for i := range n {
		node := &simNode{sim: s, name: replica.Node(fmt.Sprint(i)), skew: time.Duration(-i) * time.Hour, inbox: map[replica.Node][][]byte{}}
		node.Outbox = New(node.name, node)
		s.nodes = append(s.nodes, node)
	}
	s.tick()
	return s
}

func (n *simNode) heard() []*simNode {
	return slices.DeleteFunc(slices.Clone(n.sim.nodes), func(o *simNode) bool { return o.side != n.side })
}

func (n *simNode) Now() time.Time { return n.sim.now.Add(n.skew) }

func (n *simNode) Members() (list []Member) {
	for _, o := range n.sim.nodes {
		if o != n {
			list = append(list, Member{Node: o.name, Up: o.side == n.side, Draining: o.draining})
		}
	}
	return list
}

func (n *simNode) Health(name replica.Node) Health {
	if slices.ContainsFunc(n.heard(), func(o *simNode) bool { return o.name == name }) {
		return Up
	}
	return n.sim.silent
}

func (n *simNode) Send(m Message, _ bool, to ...replica.Node) {
	text, _ := json.Marshal(m)
	for _, o := range n.heard() {
		if o != n && slices.Contains(to, o.name) {
			o.inbox[n.name] = append(o.inbox[n.name], text)
		}
	}
}

func (n *simNode) Deliver(e Entry) bool {
	if !n.full {
		n.queued = append(n.queued, e)
	}
	return !n.full
}

func (n *simNode) Note(w room.Webhook, state room.WebhookState) {
	n.noted = append(n.noted, fmt.Sprint(w.ID, state))
}

func (n *simNode) read(from *simNode) {
	for _, text := range n.inbox[from.name] {
		var m Message
		if err := json.Unmarshal(text, &m); err != nil {
			n.sim.t.Fatal(err)
		}
		n.Receive(from.name, m)
	}
	delete(n.inbox, from.name)
}

func (n *simNode) post() {
	if len(n.queued) > 0 {
		e := n.queued[0]
		n.queued, n.sim.received = n.queued[1:], append(n.sim.received, e.ID)
		n.Progress(e, room.WebhookSettled)
	}
}

func (n *simNode) add(id string) {
	n.Add(room.Webhook{ID: id, Room: "r"})
	n.sim.flush()
}

func (n *simNode) kill() {
	n.sim.nodes = slices.DeleteFunc(n.sim.nodes, func(o *simNode) bool { return o == n })
}

func (s *sim) pairs(f func(a, b *simNode)) {
	for _, a := range s.nodes {
		for _, b := range s.nodes {
			f(a, b)
		}
	}
}

func (s *sim) flush() { s.pairs((*simNode).read) }

func (s *sim) heal() {
	s.pairs(func(a, b *simNode) { a.side, b.side = 0, 0; a.Sync(b.name) })
}

func (s *sim) tick() {
	s.now = s.now.Add(time.Second)
	for _, n := range s.nodes {
		n.Tick()
	}
}

func (s *sim) settle() {
	for range 60 {
		s.tick()
		for _, n := range slices.Backward(s.nodes) {
			for len(n.queued) > 0 {
				n.post()
			}
		}
		s.flush()
	}
}

func (s *sim) expect(want string) {
	s.t.Helper()
	if s.settle(); strings.Join(s.received, " ") != want {
		s.t.Fatalf("received %q, want %q", s.received, want)
	}
	s.received = nil
}

func (s *sim) expectEmpty() {
	s.t.Helper()
	for _, n := range s.nodes {
		if !n.Empty() || len(n.copies)+len(n.deadSince)+len(n.unsynced)+len(n.holds)+len(n.relayed)+len(n.guests) > 0 {
			s.t.Fatalf("node %s keeps %+v", n.name, n.Outbox)
		}
	}
}

// The webhooks of a node that has just gone silent hold back newer ones, until it is lost.
func TestNewerWebhooksWaitForThoseOfASilentNode(t *testing.T) {
	s := newSim(t, 3)
	owner, standby := s.nodes[0], s.nodes[2]
	owner.add("a")
	s.silent = Suspected
	owner.kill()
	standby.add("b")
	s.expect("")
	s.silent = Lost
	s.expect("a b")
	s.expectEmpty()
}

func (s *sim) expectHolders(of *simNode, want string) {
	s.t.Helper()
	s.tick()
	s.flush()
	var got []string
	for _, n := range s.nodes {
		if q := n.copies[of.name]; q != nil && len(take(q.all(), 1)) > 0 {
			got = append(got, string(n.name))
		}
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("nodes %v have a copy, want %s", got, want)
	}
}

func TestHolders(t *testing.T) {
	s := newSim(t, 8)
	n := slices.Clone(s.nodes)
	n[6].add("a")
	s.expectHolders(n[6], "0 7")
	n[7].kill()
	s.expectHolders(n[6], "0 1")
	n[0].draining = true
	s.expectHolders(n[6], "0 1 2")
	n[6].kill()
	s.expect("a")
	s.expectEmpty()
}

func TestMarkersWithoutACopyExpire(t *testing.T) {
	s := newSim(t, 4)
	last := s.nodes[3]
	s.nodes[0].add("a")
	if !last.IDs()["a"] {
		t.Error("the event log would repeat a webhook of a running node")
	}
	s.nodes = s.nodes[3:]
	if last.IDs()["a"] {
		t.Error("the event log would skip a webhook that no outbox has")
	}
	last.add("b")
	s.expect("b")
	s.expectEmpty()
}

func TestStaleCopyHoldsNothingUp(t *testing.T) {
	s := newSim(t, 2)
	s.nodes[0].add("a")
	s.nodes[0].side, s.silent = 1, Indirect
	s.expect("a")
	s.nodes[1].add("b")
	s.expect("b")
	s.heal()
	s.expect("")
	s.expectEmpty()
}

func TestDroppedWebhookIsForgotten(t *testing.T) {
	s := newSim(t, 2)
	s.nodes[0].full = true
	s.nodes[0].add("a")
	s.expect("")
	s.expectEmpty()
}

func TestDetach(t *testing.T) {
	s := newSim(t, 3)
	home, last := s.nodes[0], s.nodes[1]
	home.add("a")
	s.silent = Suspected
	home.kill()
	last.add("b")
	last.Detach()
	last.add("c")
	s.expect("a b c")
	s.expectEmpty()
}

func TestBacklogOfManyBatches(t *testing.T) {
	s := newSim(t, 3)
	home := s.nodes[0]
	home.side = 1
	var ids []string
	for i := range 12 {
		ids = append(ids, fmt.Sprint(i))
		home.Add(room.Webhook{ID: ids[i], Room: "r", Body: make([]byte, batchSize/2)})
	}
	s.heal()
	for range 5 { // deliveries overtake the sync
		home.post()
	}
	for range 5 {
		s.tick()
	}
	s.flush()
	home.kill()
	s.expect(strings.Join(ids, " "))
	s.expectEmpty()
}

func TestMemoryIsBounded(t *testing.T) {
	s, body := newSim(t, 1), make([]byte, 1<<20)
	n := s.nodes[0]
	s.silent = Suspected
	for i := range 200 {
		n.Receive("other", Message{Added: []Entry{{Body: body, Time: int64(i)}}})
	}
	for range 40 {
		n.Add(room.Webhook{Body: body})
	}
	if n.copiedBytes() > maxCopies || n.waiting.bytes > maxWaiting || len(n.queued) != 9 {
		t.Errorf("%d bytes are copied, %d wait, %d webhooks went out", n.copiedBytes(), n.waiting.bytes, len(n.queued))
	}
}

// While messages arrive, every webhook comes once and in order, if at most two nodes die at a time.
func TestRandomDeaths(t *testing.T) {
	for seed := range uint64(200) {
		s, random := newSim(t, 5+int(seed%4)), rand.New(rand.NewPCG(seed, 0))
		var ids []string
		deaths := 0 // since the copies were last complete
		for step := range 80 {
			switch n, dice := s.nodes[random.IntN(len(s.nodes))], random.IntN(20); {
			case dice == 0 && deaths == holderCount:
				for range 2 {
					s.tick()
					s.flush()
				}
				deaths = 0
			case dice == 0 && len(s.nodes) > 1:
				deaths++
				n.kill()
			case dice < 7:
				ids = append(ids, fmt.Sprint(seed, "/", step))
				n.add(ids[len(ids)-1])
			case dice < 11:
				s.tick()
			default:
				n.post()
			}
			s.flush()
		}
		s.expect(strings.Join(ids, " "))
		s.expectEmpty()
	}
}

// With splits, late messages and false proofs, nothing that a survivor made is lost, and nothing stays.
func TestRandomSplits(t *testing.T) {
	for seed := range uint64(200) {
		s, random := newSim(t, 4+int(seed%3)), rand.New(rand.NewPCG(seed, 0))
		pick := func() *simNode { return s.nodes[random.IntN(len(s.nodes))] }
		authors := map[string]*simNode{}
		for step := range 200 {
			switch n, dice := pick(), random.IntN(100); {
			case dice == 0 && len(s.nodes) > 2:
				n.kill()
			case dice < 6:
				n.side, s.silent = step, Indirect+Health(random.IntN(3))
			case dice < 10:
				s.heal()
			case dice < 25:
				authors[fmt.Sprint(step)] = n
				n.Add(room.Webhook{ID: fmt.Sprint(step), Room: room.ID(fmt.Sprint(step % 2))})
			case dice < 40:
				s.tick()
			case dice < 55:
				n.post()
			default:
				n.read(pick())
			}
		}
		s.silent = Lost
		s.heal()
		s.settle()
		for id, n := range authors {
			if slices.Contains(s.nodes, n) && !slices.Contains(s.received, id) {
				t.Fatalf("seed %d: %s is lost", seed, id)
			}
		}
		s.expectEmpty()
	}
}
