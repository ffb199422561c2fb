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
			missed, _ := logs[3].Since("r", began)
			deliver(3, missed...)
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
				deliver(i, l.Receive(p, now)...)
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
	if _, complete := l.Since("r", now); complete {
		t.Error("the displaced message is not reported")
	}
	if l.Tick(now.Add(3*Retention)) || l.bytes != 0 {
		t.Errorf("%d bytes are left", l.bytes)
	}
}
