package messagelog

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func notAwaited(Entry) bool { return false }

// Nodes 0 and 1 send over links that lose and delay packets. Node 0 dies, and its client joins node 3,
// which had no part in the room.
func TestConfirmedMessagesArriveOnce(t *testing.T) {
	for seed := range uint64(200) {
		simulate(t, seed)
	}
}

func simulate(t *testing.T, seed uint64) {
	const kill, quiet, rejoin, end = 60, 80, 100, 200
	random, began := rand.New(rand.NewPCG(seed, 0)), time.Unix(1, 0)
	names := []string{"0", "1", "2", "3"}
	others := func(of []string, i int) []string {
		return slices.DeleteFunc(slices.Clone(of), func(n string) bool { return n == names[i] })
	}
	var logs []*Log
	for i := range names {
		logs = append(logs, New(random.Uint64))
		logs[i].SetNodes(others(names, i))
	}
	var cursor Cursor
	received, results, sent := map[uint64]int{}, map[uint64]bool{}, 0
	clientAt, inRoom := 0, names[:1+seed%2]
	deliver := func(node int, entries ...Entry) {
		for _, e := range entries {
			if node == clientAt && cursor.Advance(e.Position) {
				received[e.ID]++
			}
		}
	}
	due := map[[2]int][]Packet{} // by step and node
	for step := range end {
		now := began.Add(time.Duration(step) * 50 * time.Millisecond)
		if step == rejoin {
			clientAt, inRoom = 3, []string{"1", "3"}
			deliver(3, logs[3].Since("r", began)...)
			logs[3].Ask("r")
		}
		for i, l := range logs {
			if i == 0 && step >= kill {
				continue
			}
			if slices.Contains(inRoom, names[i]) && step < rejoin+20 {
				sent++
				id := uint64(sent)
				e, _ := l.Append("r", Entry{ID: id, At: now}, notAwaited, func(ok bool) { results[id] = ok })
				deliver(i, e)
				l.Share("r", others(inRoom, i), now)
			}
			for _, p := range due[[2]int{step, i}] {
				fresh, _ := l.Receive(p, now)
				deliver(i, fresh...)
			}
			if step%5 == 0 {
				l.Tick(now)
			}
			for _, p := range l.Outgoing() {
				at := [2]int{step + 1 + random.IntN(5), slices.Index(names, p.Node)}
				if p.Node = names[i]; step > quiet || random.IntN(5) > 0 {
					due[at] = append(due[at], p)
				}
			}
		}
	}
	if !results[uint64(sent)] {
		t.Fatalf("seed %d: the last message is not confirmed", seed)
	}
	for id, confirmed := range results {
		if received[id] > 1 || confirmed && received[id] == 0 {
			t.Fatalf("seed %d: message %d has arrived %d times", seed, id, received[id])
		}
	}
}

func TestSilentNode(t *testing.T) {
	l, now := New(rand.Uint64), time.Unix(1, 0)
	l.SetNodes([]string{"silent"})
	unsettled := 0
	send := func() bool {
		_, ok := l.Append("r", Entry{JSON: make([]byte, 16<<10), At: now}, notAwaited, func(confirmed bool) {
			if !confirmed {
				unsettled--
			}
		})
		return ok
	}
	for send() {
		l.Share("r", []string{"silent"}, now)
		if unsettled++; unsettled > 200 {
			t.Fatal("messages that a node lacks are displaced")
		}
	}
	if l.Tick(now.Add(confirmLimit)); unsettled != 0 {
		t.Errorf("%d senders are not told", unsettled)
	}
	if l.Share("r", nil, now); !send() {
		t.Error("a node that has left the room blocks it")
	}
	if !l.Evicted("r", now, nil) {
		t.Error("the displaced message is not reported")
	}
	if l.Tick(now.Add(3*Retention)) || l.bytes != 0 {
		t.Errorf("%d bytes are left", l.bytes)
	}
}

// exchange passes packets between two logs until both are silent, and reports whether one has learnt of a loss.
func exchange(a, b *Log, now time.Time) (missed bool) {
	for len(a.outgoing)+len(b.outgoing) > 0 {
		for _, p := range a.Outgoing() {
			_, learnt := b.Receive(p, now)
			missed = missed || learnt
		}
		a, b = b, a
	}
	return missed
}

// flooded has dropped the first messages of its room for space.
func flooded(now time.Time) *Log {
	l := New(rand.Uint64)
	for range 200 {
		l.Append("r", Entry{JSON: make([]byte, 16<<10), At: now}, notAwaited, func(bool) {})
	}
	return l
}

func TestEvictionsReachOtherNodes(t *testing.T) {
	sent := time.Unix(1, 0)
	now := sent.Add(time.Minute)
	for name, copyLog := range map[string]func(from, to *Log){
		"asked":   func(_, to *Log) { to.Ask("r", "other") },
		"shared":  func(from, _ *Log) { from.Share("r", []string{"other"}, now) },
		"offered": func(from, _ *Log) { from.SetNodes([]string{"other"}) },
	} {
		from, to := flooded(sent), New(rand.Uint64)
		last := from.rooms["r"].evicted[0]
		copyLog(from, to)
		if !exchange(from, to, now) || !to.Evicted("r", sent, Cursor{{last[0], last[1] - 1}}) {
			t.Errorf("%s: the loss is not known", name)
		}
		if to.Evicted("r", sent.Add(time.Millisecond), nil) || to.Evicted("r", sent, Cursor{last}) {
			t.Errorf("%s: a client that has lost nothing has a gap", name)
		}
		if got, want := len(to.Since("r", sent)), len(from.Since("r", sent)); got != want {
			t.Errorf("%s: %d messages, want %d", name, got, want)
		}

		to.Ask("r", "other")
		if exchange(from, to, now) {
			t.Errorf("%s: the loss is reported twice", name)
		}
	}
}

func TestMessagesAreOfferedWhenTheNodesChange(t *testing.T) {
	l := flooded(time.Unix(1, 0))
	for _, c := range []struct{ nodes, want []string }{
		{[]string{"a", "b"}, []string{"a"}},
		{[]string{"b", "a"}, nil},
		{[]string{"c", "a"}, []string{"c"}},
		{[]string{"a"}, []string{"a"}},
		{nil, nil},
	} {
		l.SetNodes(c.nodes)
		var got []string
		for _, p := range l.Outgoing() {
			got = append(got, p.Node)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("with %v, offers go to %v", c.nodes, got)
		}
	}
}

func TestNewEvictionBesideAKnownOne(t *testing.T) {
	l, now := New(rand.Uint64), time.Unix(1, 0)
	l.Receive(Packet{Room: "r", Evicted: Cursor{{2, 1}}}, now)

	if _, missed := l.Receive(Packet{Room: "r", Evicted: Cursor{{1, 1}, {2, 1}}}, now); !missed {
		t.Error("the loss in stream 1 is not reported")
	}
}

func TestAskFetchesWhatALogLacks(t *testing.T) {
	now := time.Unix(1, 0)
	from, to := New(rand.Uint64), New(rand.Uint64)
	from.Append("r", Entry{At: now}, notAwaited, func(bool) {})
	if to.Evicted("r", now, nil) {
		t.Error("an unknown room has lost messages")
	}

	to.Ask("r", "other")
	if exchange(from, to, now) || len(to.Since("r", now)) != 1 {
		t.Errorf("it has %v", to.Since("r", now))
	}

	from.Receive(Packet{Room: "r", Evicted: Cursor{{1, 1}}}, now)
	to.Ask("r", "other")
	if !exchange(from, to, now) {
		t.Error("a loss is not reported without a message")
	}
}

func TestAnswerFollowsItsQuestionDespiteTheClocks(t *testing.T) {
	ahead, behind := time.Unix(60, 0), time.Unix(1, 0)
	from, to := New(rand.Uint64), New(rand.Uint64)
	question, _ := from.Append("r", Entry{At: ahead}, notAwaited, func(bool) {})
	from.Share("r", []string{"other"}, ahead)
	exchange(from, to, behind)

	if answer, _ := to.Append("r", Entry{At: behind}, notAwaited, func(bool) {}); answer.Order <= question.Order {
		t.Errorf("the answer has the order %d, and the question %d", answer.Order, question.Order)
	}
}
