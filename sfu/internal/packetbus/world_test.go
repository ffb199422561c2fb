package packetbus

import (
	"encoding/binary"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const step = 10 * time.Millisecond

// world simulates the nodes of one room, their TCP connections and their sessions.
type world struct {
	t       *testing.T
	rng     *rand.Rand
	now     time.Time
	steps   int
	names   []string
	nodes   map[string]*Bus
	pipes   map[[2]string]*pipe
	clients []*client
	events  map[int][]func()    // by step
	sentAt  map[*byte]time.Time // of lossy payloads
}

type pipe struct {
	delay        time.Duration
	rate         int     // bytes per second; 0: unlimited
	loss         float64 // of messages, as in a reconnection
	cut          bool
	freeAt       time.Time
	longestQueue time.Duration
	messages     int
}

type client struct {
	id, node string
	port     *Port // nil during a move
	paused   bool  // it does not read
	waiting  []Packet
	sent     uint32
	owed     map[string][]uint32 // by sender
	got      map[string][]uint32
	lossy    int
	lost     Cause
	ageError time.Duration // by which a lossy packet was older than it seemed

	// A slow client has a backlog after Read, which moves with it.
	rate           int // bytes per second; 0: unlimited
	stalled        bool
	backlog        []Packet
	bytes          map[string]int // by sender
	taken, allowed int64
	most           int
}

func newWorld(t *testing.T, seed uint64, path pipe, names ...string) *world {
	w := &world{
		t: t, rng: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), names: names,
		nodes: map[string]*Bus{}, pipes: map[[2]string]*pipe{}, events: map[int][]func(){}, sentAt: map[*byte]time.Time{},
	}
	for _, a := range names {
		w.nodes[a] = New(w.rng.Uint64())
		for _, b := range names {
			w.pipes[[2]string{a, b}] = new(path)
			w.nodes[a].SetNode(b, a != b)
		}
	}
	return w
}

func (w *world) pipe(from, to string) *pipe { return w.pipes[[2]string{from, to}] }

func (w *world) after(d time.Duration, fn func()) {
	at := w.steps + 1 + int(d/step)
	w.events[at] = append(w.events[at], fn)
}

func (w *world) upTo(d time.Duration) time.Duration { return time.Duration(w.rng.Int64N(int64(d))) }

// enter adds a node to the room. It knows the other nodes at once, and they learn of it later.
func (w *world) enter(node string) {
	add := func(at, other string) {
		if b := w.nodes[at]; at != other && !slices.Contains(b.shares["room"], other) {
			b.Share("room", append(slices.Clone(b.shares["room"]), other), w.now)
		}
	}
	for _, other := range w.names {
		w.after(w.pipe(node, other).delay, func() { add(other, node) })
	}
	for _, c := range w.clients {
		add(node, c.node)
	}
}

func (w *world) join(id, node string) *client {
	c := &client{id: id, node: node, owed: map[string][]uint32{}, got: map[string][]uint32{}, bytes: map[string]int{}}
	w.enter(node)
	w.clients = append(w.clients, c)
	w.open(c)
	return c
}

func (w *world) open(c *client) {
	var port *Port
	port = w.nodes[c.node].Open("room", c.id, c.id, func(mark Mark) {
		w.after(time.Duration(mark%3)*step, func() {
			if c.port == port && !c.paused {
				w.read(c, mark)
			}
		})
	}, w.now)
	c.port = port
}

// list has a node learn of all clients.
func (w *world) list(node string) {
	for _, c := range w.clients {
		w.nodes[node].SetListed("room", c.id, true, w.now)
	}
}

func (w *world) read(c *client, mark Mark) {
	var list []Packet
	list, c.lost = c.port.Read(mark)
	for _, p := range list {
		if !p.Reliable || c.rate == 0 {
			w.take(c, p)
			continue
		}
		c.backlog = append(c.backlog, p)
		c.bytes[p.From] += len(p.Payload)
	}
	if c.rate > 0 {
		w.report(c)
	}
}

func (w *world) report(c *client) {
	total := 0
	for _, bytes := range c.bytes {
		total += bytes
	}
	c.most = max(c.most, total)
	c.port.Report(c.bytes, c.taken, w.now)
}

// drain passes a step's worth of the backlog to a slow client.
func (w *world) drain(c *client) {
	if c.rate == 0 || c.port == nil {
		return
	}
	if !c.stalled && len(c.backlog) > 0 {
		c.allowed += int64(c.rate) / int64(time.Second/step)
	}
	for len(c.backlog) > 0 && c.taken+int64(len(c.backlog[0].Payload)) <= c.allowed {
		p := shift(&c.backlog)
		c.taken, c.bytes[p.From] = c.taken+int64(len(p.Payload)), c.bytes[p.From]-len(p.Payload)
		w.take(c, p)
	}
	if w.steps%5 == 0 {
		w.report(c)
	}
}

func (w *world) take(c *client, p Packet) {
	if p.From != "" { // the backend's are not numbered
		n, size := binary.BigEndian.Uint32(p.Payload), binary.BigEndian.Uint32(p.Payload[len(p.Payload)-4:])
		switch got := c.got[p.From]; {
		case int(size^n) != len(p.Payload) || p.From == c.id || p.To != nil && p.To[0] != c.id:
			w.t.Fatalf("%s got a damaged packet, or one from %s to %v", c.id, p.From, p.To)
		case !p.Reliable:
			c.lossy++
			c.ageError = max(c.ageError, p.Sent.Sub(w.sentAt[&p.Payload[0]]))
		case len(got) > 0 && got[len(got)-1] >= n:
			w.t.Fatalf("%s got %d of %s after %d", c.id, n, p.From, got[len(got)-1])
		default:
			c.got[p.From] = append(got, n)
		}
	}
}

// move takes two round trips before the report, and the report's delay after it.
func (w *world) move(c *client, to string) {
	began, port, delay := w.now, c.port, w.pipe(c.node, to).delay
	w.enter(to)
	w.after(4*delay, func() {
		if port == nil || c.port != port {
			return
		}
		var saved Saved
		text, _ := json.Marshal(port.Save(w.now))
		if err := json.Unmarshal(text, &saved); err != nil {
			w.t.Fatal(err)
		}
		port.Depart(w.now)
		c.taken, c.allowed = 0, 0
		c.port, c.node = nil, to
		w.after(delay, func() {
			w.open(c)
			c.port.Restore(saved, began, w.now)
			w.list(to)
		})
	})
}

func (c *client) send(count, size int, reliable bool, to ...string) {
	for range count {
		c.sent++
		payload := make([]byte, size)
		binary.BigEndian.PutUint32(payload, c.sent)
		binary.BigEndian.PutUint32(payload[size-4:], uint32(size)^c.sent)
		c.waiting = append(c.waiting, Packet{To: to, Reliable: reliable, Payload: payload})
	}
}

// offer passes a client's packets to its port, at 4 MB/s.
func (w *world) offer(c *client) {
	for budget := 40_000; budget > 0 && c.port != nil && len(c.waiting) > 0 && c.port.Send(c.waiting[0], w.now); {
		p := shift(&c.waiting)
		if budget -= p.Cost(); !p.Reliable {
			w.sentAt[&p.Payload[0]] = w.now
		}
		for _, o := range w.clients {
			if p.Reliable && o != c && (p.To == nil || p.To[0] == o.id) {
				o.owed[c.id] = append(o.owed[c.id], binary.BigEndian.Uint32(p.Payload))
			}
		}
	}
}

func (w *world) transmit(from string, m Message) {
	to, p, size := m.Node, w.pipe(from, m.Node), 40+len(m.Part)
	if p.messages++; p.cut || w.rng.Float64() < p.loss {
		return
	}
	if m.Batch != nil {
		for _, it := range m.Batch.Items {
			size += it.size()
		}
	}
	if p.freeAt = latest(p.freeAt, w.now); p.rate > 0 {
		p.freeAt = p.freeAt.Add(time.Duration(size) * time.Second / time.Duration(p.rate))
	}
	p.longestQueue = max(p.longestQueue, p.freeAt.Sub(w.now))
	m.Node = from
	w.after(p.freeAt.Sub(w.now)+p.delay, func() { w.nodes[to].Receive(m, w.now) })
}

func (w *world) run(d time.Duration) {
	for range d / step {
		w.steps++
		w.now = w.now.Add(step)
		for _, fn := range w.events[w.steps] {
			fn()
		}
		delete(w.events, w.steps)
		for _, c := range w.clients {
			w.offer(c)
			w.drain(c)
		}
		for _, name := range w.names {
			b := w.nodes[name]
			if w.steps%25 == 0 {
				b.Tick(w.now)
			}
			list := b.Outgoing(w.now)
			slices.SortStableFunc(list, func(x, y Message) int { return int(x.Node[0]) - int(y.Node[0]) }) // Tick iterates over a map
			for _, m := range list {
				w.transmit(name, m)
			}
		}
	}
}

// complete reports whether a client has all that was sent since its join.
func (c *client) complete() bool {
	for from, owed := range c.owed {
		if got := c.got[from]; len(got) < len(owed) || !slices.Equal(got[len(got)-len(owed):], owed) {
			return false
		}
	}
	return true
}

// await returns how long it took until the clients had sent and received everything.
func (w *world) await(limit time.Duration, clients ...*client) time.Duration {
	w.t.Helper()
	start := w.now
	for {
		w.run(10 * step)
		at := slices.IndexFunc(clients, func(c *client) bool { return len(c.waiting) > 0 || c.lost != "" || !c.complete() })
		if at < 0 {
			return w.now.Sub(start)
		}
		if c := clients[at]; w.now.Sub(start) > limit {
			w.t.Fatalf("%s on %s: complete %t, %d to send, loss %q", c.id, c.node, c.complete(), len(c.waiting), c.lost)
		}
	}
}

// end closes all ports, and checks that no state is left.
func (w *world) end() {
	for _, c := range w.clients {
		c.port.Close()
	}
	for name, b := range w.nodes {
		for i := range 3 {
			b.Tick(w.now.Add(time.Duration(i+1) * idleLimit))
		}
		if b.Active() || b.bytes != 0 {
			w.t.Errorf("%s keeps %d rooms and %d bytes", name, len(b.rooms), b.bytes)
		}
	}
}
