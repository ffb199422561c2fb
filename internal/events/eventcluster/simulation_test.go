package eventcluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// world is a cluster without disks on simulated time, with 250 ms of RTT.
type world struct {
	t *testing.T

	mu        sync.Mutex
	random    *rand.Rand
	loss      float64
	nodes     []*member
	isolated  *member
	runs      uint32
	outage    bool           // of the backend
	delivered map[string]int // by event
	appended  []string
}

type member struct {
	*world
	run    nodes.Run
	old    bool // of a release without the log
	log    *eventlog.Log
	copier *Copier
	group  *run.Group
}

func simulate(t *testing.T, random *rand.Rand, count int, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, random: random, delivered: map[string]int{}}
		for i := range count {
			w.start(fmt.Sprint("n", i))
		}
		defer func() {
			for len(w.nodes) > 0 {
				w.nodes[0].kill()
			}
		}()
		test(w)
	})
}

func (w *world) do(fn func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	fn()
}

func (w *world) dice(n int) (i int) {
	w.do(func() { i = w.random.IntN(n) })
	return i
}

func (w *world) start(name string) *member {
	quiet := slog.New(slog.DiscardHandler)
	w.runs++
	m := &member{world: w, run: nodes.Run{Node: name, Creation: w.runs}, group: run.NewGroup(context.Background(), name, quiet)}
	m.log, _ = eventlog.Open(eventlog.Options{})
	m.log.SetRun(m.run)
	m.copier = NewCopier(Options{Log: m.log, Cluster: m, Received: func(eventlog.Record) {}, Logger: quiet})
	w.do(func() { w.nodes = append(w.nodes, m) })
	m.copier.Run(m.group)
	m.group.Go("adoption", Adoption{Copier: m.copier, Send: m.send}.Run)
	return m
}

func (m *member) kill() {
	m.do(func() { m.nodes = slices.DeleteFunc(m.nodes, func(o *member) bool { return o == m }) })
	_ = m.group.StopAndWait(context.Background())
	_ = m.log.Close(context.Background())
}

func (m *member) emit(count int) {
	for range count {
		id := fmt.Sprint(len(m.appended))
		m.appended = append(m.appended, id)
		m.send(m.log.Append(eventlog.Record{ID: id, Room: "r", URL: "u", Message: make([]byte, 1<<m.dice(8))}))
	}
	time.Sleep(time.Millisecond) // events of two nodes at one instant have no order
}

func (m *member) send(r eventlog.Record) {
	m.group.Go("webhook", func(ctx context.Context) error {
		for wait := time.Millisecond; run.Sleep(ctx, wait) && m.log.Pending(r.Position); wait = 15 * time.Second {
			m.do(func() {
				if !m.outage {
					m.delivered[r.ID]++
					m.log.Settle(r.Position, nodes.Run{})
				}
			})
		}
		return nil
	})
}

func (m *member) reachable() (list []*member) {
	m.do(func() {
		list = slices.DeleteFunc(slices.Clone(m.nodes), func(o *member) bool { return o == m || o == m.isolated || m == m.isolated })
	})
	return list
}

func (m *member) Self() nodes.Run       { return m.run }
func (m *member) Lost(r nodes.Run) bool { return !slices.Contains(m.Others(), r) }

func (m *member) Others() (runs []nodes.Run) {
	for _, o := range m.reachable() {
		runs = append(runs, o.run)
	}
	return runs
}

func (*member) Expected() []nodes.Member { return nil }

func (m *member) Silent() (names []string) {
	m.do(func() {
		if m.isolated != nil {
			names = []string{"the other side"}
		}
	})
	return names
}

var errTimeout = errors.New("timeout")

func (m *member) travels(ctx context.Context) (arrives bool) {
	m.do(func() { arrives = m.random.Float64() >= m.loss })
	return run.Sleep(ctx, 125*time.Millisecond) && arrives
}

func (m *member) Ask(ctx context.Context, node, request string, args []byte) (body []byte, err error) {
	arrives, others := m.travels(ctx), m.reachable()
	i := slices.IndexFunc(others, func(o *member) bool { return o.run.Node == node })
	switch {
	case !arrives || i < 0:
		return nil, errTimeout
	case others[i].old:
		return nil, nodes.ErrUnsupported
	case request == RequestCopy:
		body, err = others[i].copier.Receive(ctx, args)
	default:
		body, err = Replay{Log: others[i].log}.Serve(ctx, args)
	}
	if !m.travels(ctx) {
		return nil, errTimeout
	}
	return body, err
}

func (m *member) AskAll(ctx context.Context, request string, args []byte) (replies []nodes.Reply) {
	for _, o := range m.Others() {
		body, err := m.Ask(ctx, o.Node, request, args)
		replies = append(replies, nodes.Reply{Node: o.Node, Body: body, Err: err})
	}
	return replies
}

func (w *world) awaitCopies() {
	for end := time.Now().Add(time.Minute); slices.ContainsFunc(w.nodes, func(m *member) bool { return m.copier.Behind() > 0 }); time.Sleep(copyPeriod) {
		if time.Now().After(end) {
			w.t.Fatal("the copies do not converge")
		}
	}
}

// reader polls GET /events.
type reader struct {
	cursor string
	ids    []string
}

func (r *reader) read(m *member, limit int) Page {
	after, err := ParseCursor(r.cursor)
	if err != nil {
		m.t.Fatal(err)
	}
	page := Replay{Log: m.log, Cluster: m}.Read(context.Background(), after, "", limit)
	r.cursor = page.Next.String()
	for _, record := range page.Records {
		r.ids = append(r.ids, record.ID)
	}
	return page
}

func (w *world) fault(step int) {
	victim := w.nodes[w.dice(len(w.nodes))]
	switch kind := w.dice(4); kind {
	case 0:
		w.do(func() { w.outage = !w.outage })
	case 1:
		w.do(func() { w.isolated = victim })
	default: // two machines are lost at once, and replaced under their names or new ones
		w.do(func() { w.isolated = nil })
		w.awaitCopies()
		var names []string
		for i := range 2 {
			victim = w.nodes[w.dice(len(w.nodes))]
			victim.kill()
			names = append(names, map[int]string{2: victim.run.Node, 3: fmt.Sprintf("n%d-%d-%d", w.dice(9), step, i)}[kind])
		}
		w.start(names[0])
		w.start(names[1])
	}
}

func TestNoEventIsLost(t *testing.T) {
	seeds := seed.Rand(t)
	for round := range 8 {
		simulate(t, rand.New(rand.NewPCG(seeds.Uint64(), 0)), 3+round%4, func(w *world) {
			w.do(func() { w.loss = 0.05 })
			var poller, late reader
			for step := range 15 {
				w.nodes[w.dice(len(w.nodes))].emit(w.dice(80))
				poller.read(w.nodes[w.dice(len(w.nodes))], 1+w.dice(80))
				w.fault(step)
			}
			w.do(func() { w.isolated, w.outage, w.loss = nil, false, 0 })
			time.Sleep(30 * time.Second)
			for _, r := range []*reader{&poller, &late} {
				for more := true; more; {
					more = r.read(w.nodes[0], 300).More
				}
			}
			if slices.Sort(poller.ids); !slices.Equal(late.ids, w.appended) || !slices.Equal(poller.ids, slices.Sorted(slices.Values(w.appended))) {
				w.t.Errorf("round %d: of %d events, a poller got %d and a late reader %d", round, len(w.appended), len(poller.ids), len(late.ids))
			}
			w.do(func() {
				if len(w.delivered) != len(w.appended) {
					w.t.Errorf("round %d: %d of %d webhooks", round, len(w.delivered), len(w.appended))
				}
			})
		})
	}
}

func TestTwoOtherNodesKeepAnEvent(t *testing.T) {
	simulate(t, seed.Rand(t), 6, func(w *world) {
		w.nodes[5].old = true
		w.nodes[4].emit(1)
		w.awaitCopies()
		var names []string
		for _, m := range w.nodes {
			if len(m.log.Streams()) > 0 {
				names = append(names, m.run.Node)
			}
		}
		page := new(reader).read(w.nodes[2], 10)
		if fmt.Sprint(names) != "[n0 n1 n4]" || len(page.Records) != 1 || len(page.Missing) != 1 || page.Missing[0].Node != "n5" {
			w.t.Errorf("held by %v; %+v", names, page)
		}
	})
}

func TestDeployRepeatsNoWebhook(t *testing.T) {
	simulate(t, seed.Rand(t), 1, func(w *world) {
		for i := range 4 {
			old := w.nodes[0]
			w.do(func() { w.outage = i > 0 })
			old.emit(100)
			time.Sleep(20 * time.Second)
			w.start(fmt.Sprint("new", i))
			if !old.copier.HandOver(context.Background(), old.group) {
				w.t.Error("the handover is incomplete")
			}
			old.kill()
		}
		w.do(func() { w.outage = false })
		time.Sleep(30 * time.Second)
		w.do(func() {
			for _, id := range w.appended {
				if w.delivered[id] != 1 {
					w.t.Errorf("event %s was delivered %d times", id, w.delivered[id])
				}
			}
		})
	})
}

func TestReaderLearnsOfExpiredEvents(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		cursor, evicted time.Time
		want            bool
	}{
		{time.Time{}, time.Time{}, false}, {time.Time{}, now, true}, {now.Add(-time.Minute), now, true},
		{now, now.Add(-time.Minute), false}, {now.Add(-2 * time.Hour), time.Time{}, true},
	} {
		if got := evictedAfter(Cursor{time: c.cursor}, []share{{EvictedUntil: c.evicted, ExpiredUntil: now.Add(-time.Hour)}}); (got != nil) != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func FuzzParseCursor(f *testing.F) {
	f.Add(Cursor{time.UnixMicro(1), map[eventlog.StreamID]uint64{7: 64}}.String())
	f.Add("msg_R3KXW7MZQ2LVT5NHB6YDC4PJFA")
	f.Fuzz(func(t *testing.T, text string) {
		c, err := ParseCursor(text)
		if err != nil {
			return
		}
		whole := c.String()
		again, err := ParseCursor(whole)
		_, truncated := ParseCursor(whole[:len(whole)-4])
		if err != nil || again.String() != whole || truncated == nil {
			t.Errorf("%q: %v, %v", whole, err, truncated)
		}
	})
}
