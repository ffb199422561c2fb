package datachannel

import (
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
