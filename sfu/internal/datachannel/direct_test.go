package datachannel

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func (c *Channels) hasSender() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sender != nil
}

func (l *line) setLoss(loss float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.loss = loss
}

func TestSmallMessagesNeedASenderOnlyAfterALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, 1<<20)
		c, ages := w.connectStamped()
		until(t, "the sender ends", c.idle)
		for range 100 {
			check(t, c.Send(reliably("reliable", stamped('r', 200))))
			check(t, c.Send(Message{Label: "lossy", Payload: stamped('l', 200)}))
			if time.Sleep(20 * time.Millisecond); c.hasSender() {
				t.Fatal("a sender runs")
			}
		}
		for _, kind := range []byte("tg") { // the loss shows by a timeout, and by a gap
			time.Sleep(3 * time.Second)
			w.down.setLoss(1)
			check(t, c.Send(reliably("reliable", stamped(kind, 200))))
			if w.down.setLoss(0); kind == 'g' {
				check(t, c.Send(reliably("reliable", stamped('r', 200))))
			}
		}
		until(t, "the sender ends", func() bool { time.Sleep(time.Second); return c.idle() })
		ages.check(t, 'r', 101, 35*time.Millisecond, 100*time.Millisecond)
		ages.check(t, 'l', 100, 35*time.Millisecond, 35*time.Millisecond)
		ages.check(t, 't', 1, 160*time.Millisecond, 160*time.Millisecond)
		ages.check(t, 'g', 1, 100*time.Millisecond, 100*time.Millisecond)
	})
}

func TestCorkedMessagesArriveTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, 1<<20)
		c, ages := w.connectStamped()
		until(t, "the sender ends", c.idle)
		time.Sleep(5 * time.Second)
		c.Cork(true)
		for size := 399; size < 403; size++ { // each padding, and two packets
			check(t, c.Send(reliably("reliable", stamped('r', size))))
		}
		time.Sleep(10 * time.Millisecond)
		c.Cork(false)
		if time.Sleep(time.Second); c.hasSender() {
			t.Error("a sender runs")
		}
		ages.check(t, 'r', 4, 45*time.Millisecond, 45*time.Millisecond)
	})
}

func TestAStreamGetsOneSackForTwoPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, 1<<20)
		c, ages := w.connectStamped()
		until(t, "the sender ends", c.idle)
		var sacks atomic.Int32
		receive := *w.listener.Load()
		w.Listen(func(p []byte) { sacks.Add(1); receive(p) })
		for _, count := range []int{100, 101} { // the last packet asks for its SACK, or does not
			for range count {
				check(t, c.Send(reliably("reliable", stamped('r', 200))))
				time.Sleep(80 * time.Millisecond)
			}
			if time.Sleep(500 * time.Millisecond); c.hasSender() {
				t.Error("a sender runs")
			}
		}
		if n := sacks.Load(); n > 104 {
			t.Errorf("%d SACKs for 201 packets", n)
		}
		ages.check(t, 'r', 201, 35*time.Millisecond, 35*time.Millisecond)
	})
}

func TestEachLossInAStreamIsRepaired(t *testing.T) {
	for lost := range 6 {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1, 0, 1<<20)
			c, ages := w.connectStamped()
			until(t, "the sender ends", c.idle)
			check(t, c.Send(reliably("reliable", stamped('t', 200)))) // measures the RTT
			time.Sleep(time.Second)
			for n := range 6 {
				if n == lost {
					w.down.setLoss(1)
				}
				check(t, c.Send(reliably("reliable", stamped('r', 200))))
				w.down.setLoss(0)
				time.Sleep(80 * time.Millisecond)
			}
			time.Sleep(3 * time.Second)
			ages.check(t, 'r', 6, 100*time.Millisecond, 360*time.Millisecond)
		})
	}
}

func TestABusyClientNeedsNoSender(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, 1<<20)
		c, ages := w.connectStamped()
		until(t, "the sender ends", c.idle)
		w.down.mu.Lock()
		w.down.stall = 200 * time.Millisecond
		w.down.mu.Unlock()
		for range 200 {
			check(t, c.Send(reliably("reliable", stamped('r', 200))))
			if time.Sleep(400 * time.Millisecond); c.hasSender() {
				t.Fatal("a sender runs")
			}
		}
		ages.check(t, 'r', 200, 200*time.Millisecond, 235*time.Millisecond)
	})
}

func TestOnlyTransfersWaitForOtherTransfers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, 1<<20)
		c, ages := w.connectStamped()
		until(t, "the sender ends", c.idle)
		for range runtime.GOMAXPROCS(0) {
			go c.config.Senders.Do(func() { time.Sleep(300 * time.Millisecond) })
		}
		synctest.Wait()
		check(t, c.Send(reliably("reliable", stamped('s', 200))))
		time.Sleep(100 * time.Millisecond)
		check(t, c.Send(reliably("reliable", stamped('f', 5000))))
		time.Sleep(time.Second)
		ages.check(t, 's', 1, 35*time.Millisecond, 35*time.Millisecond)
		ages.check(t, 'f', 1, 250*time.Millisecond, 250*time.Millisecond)
		if got := ages.byKind['f']; len(got) == 1 && got[0] < 200*time.Millisecond {
			t.Errorf("the large message took %v, so it has not waited for the others", got[0])
		}
	})
}
