package packetbus

import (
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"
)

var seeds = flag.Uint64("seeds", 60, "runs of the simulation")

// Clients join, send, stall and move while messages are lost. Even seeds add outages beyond the limits: a
// client may then miss packets, but never silently.
func TestSimulation(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { simulate(t, seed, seed%2 == 0) })
	}
}

func simulate(t *testing.T, seed uint64, outages bool) {
	w := newWorld(t, seed, pipe{}, "a", "b", "c", "d")
	anyNode := func() string { return w.names[w.rng.IntN(len(w.names))] }
	anyClient := func() *client { return w.clients[w.rng.IntN(len(w.clients))] }
	for _, a := range w.names {
		for _, b := range w.names {
			*w.pipe(a, b) = pipe{delay: w.upTo(150 * time.Millisecond), rate: 200_000 << w.rng.IntN(6), loss: 0.01 * w.rng.Float64()}
		}
	}
	w.join("first", "a")
	for i := range 150 {
		switch c, node, n := anyClient(), anyNode(), w.rng.IntN(100); {
		case n < 5:
			w.join(fmt.Sprint("client", i), node).send(2, 8, true)
			w.list(node)
			for _, other := range w.names {
				w.after(w.upTo(time.Second), func() { w.list(other) })
			}
		case n < 20 && node != c.node:
			w.move(c, node)
		case n < 24 && outages:
			p := w.pipe(c.node, node)
			p.cut = true
			w.after(w.upTo(45*time.Second), func() { p.cut = false })
		case n < 27:
			c.rate = 200_000 << w.rng.IntN(4)
			c.stalled = true
			w.after(w.upTo(15*time.Second), func() { c.stalled = false })
		case n < 28:
			c.send(60, chunk, true)
		case n < 33:
			c.send(3, 8+w.rng.IntN(60_000), true)
		case n < 40:
			c.send(3, 8+w.rng.IntN(20_000), false)
		case n < 60:
			c.send(5, 100, true, anyClient().id)
		default:
			c.send(w.rng.IntN(40), 8, true)
		}
		w.run(w.upTo(200 * time.Millisecond))
	}
	w.run(90 * time.Second)
	w.await(0, slices.DeleteFunc(slices.Clone(w.clients), func(c *client) bool { return outages && c.lost != "" })...)
	w.end()
}

// 32 kB/s is what TCP Reno reaches at 250 ms and 5 % loss.
func TestBulkLeavesRoomForHeartbeats(t *testing.T) {
	for _, tt := range []struct {
		rate, count, size int
		within, queue     time.Duration
	}{
		{10_000_000, 667, 15_000, 8 * time.Second, 100 * time.Millisecond},
		{10_000_000, 50_000, 20, 5 * time.Second, 100 * time.Millisecond},
		{500_000, 40, 256 << 10, 25 * time.Second, time.Second},
		{32_000, 667, 15_000, 350 * time.Second, 3 * time.Second},
		{32_000, 50_000, 20, 100 * time.Second, 3 * time.Second},
	} {
		w := newWorld(t, 1, pipe{delay: 120 * time.Millisecond, rate: tt.rate}, "a", "b")
		sender, receiver := w.join("sender", "a"), w.join("receiver", "b")
		w.run(time.Second)
		sender.send(tt.count, tt.size, true)
		took, queue := w.await(tt.within, sender, receiver), w.pipe("a", "b").longestQueue
		if t.Logf("%d packets of %d bytes at %d B/s: %v, queued for up to %v", tt.count, tt.size, tt.rate, took, queue); queue > tt.queue {
			t.Errorf("want a queue of at most %v", tt.queue)
		}
	}
}

func threeNodes(t *testing.T) (w *world, a, b, c *client) {
	w = newWorld(t, 1, pipe{}, "a", "b", "c")
	a, b, c = w.join("ana", "a"), w.join("ben", "b"), w.join("cy", "c")
	w.run(time.Second)
	return w, a, b, c
}

func TestStalledNode(t *testing.T) {
	w, a, b, c := threeNodes(t)
	w.pipe("a", "c").cut = true
	a.send(667, 15_000, true)
	w.await(stallLimit+3*time.Second, a, b)
	w.run(15 * time.Second)
	w.pipe("a", "c").cut = false
	w.await(5*time.Second, c)

	w.pipe("a", "c").cut = true
	a.send(1, 8, true)
	w.run(retention + time.Second)
	late := w.join("late", "c")
	w.pipe("a", "c").cut = false
	if w.run(3 * time.Second); c.lost != LinkOutage || late.lost != "" {
		t.Errorf("losses %q and %q", c.lost, late.lost)
	}
}

func TestDeathOfTheSendersNode(t *testing.T) {
	for moved, want := range map[bool]Cause{false: "", true: LinkOutage} {
		w, a, b, c := threeNodes(t)
		w.pipe("a", "c").cut = true
		a.send(5, 8, true)
		if w.run(time.Second); moved {
			w.move(a, "b")
		}
		w.run(time.Second)
		w.nodes["c"].SetNode("a", false)
		w.move(b, "c")
		if w.run(time.Minute); c.lost != want || b.lost != "" {
			t.Errorf("moved %t: losses %q and %q", moved, c.lost, b.lost)
		}
	}
}

func TestNodeStopsAfterItsSenderHasMoved(t *testing.T) {
	w, a, b, c := threeNodes(t)
	w.list("c")
	w.pipe("a", "c").rate = 500_000
	a.send(200, 15_000, true)
	w.run(time.Second)
	w.move(a, "b")
	w.run(10 * step)
	w.nodes["a"].Share("room", nil, w.now)
	for len(w.nodes["a"].Awaited(w.now)) > 0 {
		w.run(step)
	}
	w.pipe("a", "c").cut = true
	w.await(5*time.Second, a, b, c)
}

func TestPacketWaitsUntilItsSenderIsListed(t *testing.T) {
	w, a, b, c := threeNodes(t)
	w.list("a")
	a.send(1, 8, true)
	a.send(1, 8, false)
	if w.run(time.Second); len(b.got) > 0 || b.lossy > 0 || w.nodes["b"].Dropped != 1 {
		t.Fatalf("got %v and %d lossy ones", b.got, b.lossy)
	}
	w.list("b")
	a.send(1, 8, false)
	if w.await(0, b); b.lossy != 1 {
		t.Errorf("%d lossy packets", b.lossy)
	}
	w.await(holdLimit, c)
}

func TestMoveAfterALongSilence(t *testing.T) {
	w := newWorld(t, 1, pipe{}, "a", "b", "c")
	a, b := w.join("ana", "a"), w.join("ben", "b")
	for _, node := range []string{"c", "a", "b"} {
		a.send(3, 8, true)
		b.send(3, 8, true)
		w.run(idleLimit + time.Second)
		w.move(b, node)
		w.run(time.Second)
		w.await(0, a, b)
	}
}

func TestNodeWithoutTheBusGetsNothingAndDelaysNothing(t *testing.T) {
	w, a, b, _ := threeNodes(t)
	w.nodes["a"].SetNode("c", false)
	a.send(200, 15_000, true)
	a.send(1, 8, false)
	if w.await(time.Second, a, b); w.pipe("a", "c").messages > 0 {
		t.Error("it got a message")
	}
}

func TestRoomWithoutPortsHasNoState(t *testing.T) {
	b := New(1)
	b.SetNode("other", true)
	b.Share("room", []string{"other"}, time.Now())
	if b.SetListed("room", "ana", true, time.Now()); b.Active() || b.Due() {
		t.Error("the bus has work")
	}
}

func TestSlowReceiverDelaysNoOther(t *testing.T) {
	w, a, b, c := threeNodes(t)
	c.paused = true
	a.send(roomLimit/60_000+1, 60_000, true)
	w.await(10*time.Second, a, b)
	if w.read(c, 1); c.lost != SlowReceiver {
		t.Errorf("loss %q", c.lost)
	}
}

func TestMemoryIsBounded(t *testing.T) {
	b, now, large := New(1), time.Now(), Packet{Reliable: true, Payload: make([]byte, 256<<10)}
	quiet := b.Open("quiet", "ana", "ana", func(Mark) {}, now)
	b.Send("quiet", large, now)
	for i := range 10_000 {
		id := fmt.Sprint(i % 20)
		b.Share(id, []string{"unreachable"}, now)
		if b.Send(id, large, now); b.bytes > nodeLimit {
			t.Fatalf("%d bytes", b.bytes)
		}
	}
	if list, lost := quiet.Read(1); len(list) != 1 {
		t.Errorf("a quiet room has lost its packet: %s", lost)
	}
}

func FuzzReceive(f *testing.F) {
	f.Add(`[{"Number":1,"Part":"AA=="},{"Number":2,"Batch":{"Room":"r","Stream":7,"Base":2,"After":2,"Parts":1,"Items":[{"From":"x","Listed":true}]}}]`)
	f.Add(`[{"Number":1,"Batch":{"Room":"r","Stream":7,"Items":[{"Fence":{"Stream":1,"Number":9}}]}}]`)
	f.Add(`[{"Number":1,"Batch":{"Room":"r","Stream":7,"Items":[{"Fence":{"Stream":7,"Number":1}}]}}]`)
	f.Add(`[{"Seen":9,"Acks":[{"Room":"r","Stream":1,"Admitted":1,"Received":0,"Repeat":1}]}]`)
	f.Add(`[{"Credits":[{"Room":"r","List":[{"From":"ana","Bytes":1},{"To":"x"}]},{"Room":"other"}]},{},{}]`)
	f.Fuzz(func(t *testing.T, text string) {
		var list []Message
		_ = json.Unmarshal([]byte(text), &list)
		b, now := New(0), time.Unix(1e9, 0)
		b.SetNode("", true)
		b.Share("r", []string{""}, now)
		port := b.Open("r", "ana", "ana", func(Mark) {}, now)
		for _, m := range list {
			port.Send(Packet{Reliable: true}, now)
			port.Report(map[string]int{"x": int(m.Number) * minShare}, int64(m.Seen), now)
			b.Receive(m, now)
			b.Outgoing(now)
		}
		port.Depart(now)
		for i := 0; b.Active(); i++ {
			if now = now.Add(idleLimit); i > 10+len(text) {
				t.Fatal("the state does not expire")
			}
			b.Tick(now)
		}
	})
}
