package packetbus

import (
	"fmt"
	"testing"
	"time"
)

const chunk = 15_000

// distant has 250 ms between nodes.
func distant(t *testing.T) *world {
	return newWorld(t, 1, pipe{delay: 120 * time.Millisecond, rate: 10_000_000}, "a", "b", "c")
}

func (w *world) joinSlow(id, node string, rate int) *client {
	c := w.join(id, node)
	c.rate = rate
	return c
}

func TestFileToASlowReceiver(t *testing.T) {
	for _, tt := range []struct {
		node       string
		size, rate int
	}{{"a", 25e6, 125_000}, {"b", 25e6, 125_000}, {"b", 200e6, 1e6}, {"b", 1.5e6, 5000}} {
		w := distant(t)
		sender, slow := w.join("sender", "a"), w.joinSlow("slow", tt.node, tt.rate)
		w.run(time.Second)
		sender.send(tt.size/chunk, chunk, true, "slow")
		took := w.await(time.Duration(tt.size/tt.rate)*time.Second*21/20+2*time.Second, sender, slow)
		if t.Logf("%+v: %v, with up to %d bytes waiting", tt, took, slow.most); slow.most > 2*receiverBacklog {
			t.Error("too many")
		}
	}
}

func TestSlowReceiverSlowsOnlyItsBulkSenders(t *testing.T) {
	w := distant(t)
	slow, fast := w.joinSlow("slow", "b", 125_000), w.join("fast", "b")
	chat, other := w.join("chat", "a"), w.join("other", "a")
	var bulk []*client
	for i := range 12 {
		bulk = append(bulk, w.join(fmt.Sprint("bulk", i), w.names[i%3]))
	}
	w.run(time.Second)
	for _, c := range bulk {
		c.send(100, chunk, true, "slow")
	}
	for range 20 { // from the start, when the link is the bottleneck
		chat.send(1, 100, true, "fast")
		w.await(600*time.Millisecond, chat, fast)
	}
	other.send(667, chunk, true, "fast")
	w.await(8*time.Second, other, fast)
	if w.await(3*time.Minute, append(bulk, slow)...); slow.most > 3<<20 {
		t.Errorf("%d bytes have waited", slow.most)
	}
}

func TestBroadcastToManySlowReceivers(t *testing.T) {
	w := distant(t)
	sender := w.join("sender", "a")
	w.join("fast", "c")
	for i := range 3 * maxReceivers {
		w.joinSlow(fmt.Sprint("slow", i), "b", 200_000+20_000*i)
	}
	w.run(time.Second)
	sender.send(400, chunk, true)
	w.run(10 * time.Second)
	if n := len(w.nodes["a"].rooms["room"].grants["b"].list); n == 0 || n > 2*maxReceivers {
		t.Errorf("%d credits", n)
	}
	w.await(23*time.Second, w.clients...)
	for _, c := range w.clients {
		if c.most > 2*receiverBacklog {
			t.Errorf("%d bytes have waited for %s", c.most, c.id)
		}
	}
}

// A receiver resumes for 20 s, while a sender broadcasts 150 kB/s.
func TestStalledReceiverDoesNotStopABroadcast(t *testing.T) {
	w := distant(t)
	sender, fast, slow := w.join("sender", "a"), w.join("fast", "b"), w.joinSlow("slow", "b", 400_000)
	w.run(time.Second)
	for i := range 600 {
		slow.stalled = i < 200
		sender.send(1, chunk, true)
		if w.run(10 * step); len(sender.waiting) > 25 {
			t.Fatalf("the sender is slowed after %d packets", i)
		}
	}
	w.await(time.Second, sender, fast, slow)
}

func TestMinimumRate(t *testing.T) {
	for rate, within := range map[int]time.Duration{1: maxLag, minRate / 2: 2 * maxLag} {
		w := distant(t)
		sender, fast, slow := w.join("sender", "a"), w.join("fast", "b"), w.joinSlow("slow", "b", rate)
		w.run(time.Second)
		sender.send(10_000, 1000, true)
		if w.run(within - time.Second); slow.lost != "" || slow.most > stallSlack+2*receiverBacklog {
			t.Errorf("%d B/s: loss %q, and %d bytes have waited", rate, slow.lost, slow.most)
		}
		if w.run(4 * time.Second); slow.lost != Stalled {
			t.Errorf("%d B/s: loss %q", rate, slow.lost)
		}
		w.await(5*time.Second, sender, fast)
	}
}

func TestSlowTransferOutlastsMoves(t *testing.T) {
	w := distant(t)
	sender, slow := w.join("sender", "a"), w.joinSlow("slow", "b", 250_000)
	w.run(time.Second)
	sender.send(1667, chunk, true, "slow")
	for i := range 12 {
		w.run(5 * time.Second)
		c := w.clients[i%2]
		w.move(c, w.names[(int(c.node[0]-'a')+1+i/6)%3])
	}
	if w.await(time.Minute, sender, slow); slow.most > 3*receiverBacklog {
		t.Errorf("%d bytes have waited", slow.most)
	}
}

func TestBackendIsRefusedOnlyForAFullReceiver(t *testing.T) {
	for _, node := range []string{"a", "b"} {
		w := distant(t)
		slow := w.joinSlow("slow", node, 100_000)
		w.join("fast", node)
		w.enter("a")
		w.nodes["a"].Share("room", []string{"b"}, w.now)
		offer := func(p Packet) bool {
			p.Reliable, p.Payload = true, make([]byte, 60_000)
			return w.nodes["a"].Send("room", p, w.now)
		}
		accepted := 0
		for ; offer(Packet{To: []string{"slow"}}); accepted++ {
			if w.run(5 * step); accepted > 400 {
				t.Fatal("the backend is never refused")
			}
		}
		if accepted*60_000 < backendShare-backendBacklog || offer(Packet{}) || !offer(Packet{To: []string{"fast"}}) || !offer(Packet{To: []string{"slow"}, Control: true}) {
			t.Errorf("on %s: wrong refusals after %d packets", node, accepted)
		}
		if w.run(5 * time.Second); !offer(Packet{}) || slow.lost != "" {
			t.Errorf("on %s: a retry fails; loss %q", node, slow.lost)
		}
	}
}

func TestLossyPacketsPassATransfer(t *testing.T) {
	for rate, arrive := range map[int]int{10_000_000: 490, 100_000: 50} {
		w := newWorld(t, 1, pipe{delay: 120 * time.Millisecond, rate: rate}, "a", "b")
		bulk, sender, receiver := w.join("bulk", "a"), w.join("sender", "a"), w.join("receiver", "b")
		w.run(time.Second)
		bulk.send(3000, chunk, true)
		for i := range 500 {
			if i == 50 { // the link has measured the path
				receiver.ageError = 0
			}
			sender.send(1, 200, false)
			w.run(2 * step)
		}
		if t.Logf("%d B/s: %d arrive, and seem up to %v too young", rate, receiver.lossy, receiver.ageError); receiver.lossy < arrive || receiver.ageError > 200*time.Millisecond {
			t.Error("too few, or too wrong")
		}
	}
}
