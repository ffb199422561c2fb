package datachannel

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

const fast = 5 << 20 // bytes per second

func TestFileUnderLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0.05, fast)
		c, began := w.connect(), time.Now()
		for n := range 1000 { // 10 MB, before the channel is open
			check(t, c.Send(reliably("reliable", numbered(n))))
		}
		w.dial(0, "reliable")
		w.expect(0, 1000)
		if t.Log(time.Since(began)); time.Since(began) > time.Minute {
			t.Error("too slow")
		}
		until(t, "the sender ends", c.idle)
		check(t, c.Send(reliably("reliable", numbered(1000))))
		w.expect(0, 1001)
	})
}

// TestFileToABusyReceiver: varying delay is no queue.
func TestFileToABusyReceiver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0.05, fast)
		w.up.delay, w.down.delay, w.down.stall = time.Millisecond, time.Millisecond, 120*time.Millisecond
		c, began := w.connect(), time.Now()
		w.dial(0, "reliable")
		for n := range 400 { // 4 MB
			check(t, c.Send(reliably("reliable", numbered(n))))
		}
		w.expect(0, 400)
		if t.Log(time.Since(began)); time.Since(began) > 30*time.Second {
			t.Error("too slow")
		}
	})
}

func TestFileLeavesRoomForAudio(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, 125_000)
		c, began := w.connect(), time.Now()
		w.dial(0, "reliable")
		for n := range 200 { // 17 s at that rate
			check(t, c.Send(reliably("reliable", numbered(n))))
		}
		w.expect(0, 200)
		w.down.mu.Lock()
		defer w.down.mu.Unlock()
		if t.Log(time.Since(began), w.down.queueing); time.Since(began) > 25*time.Second || w.down.queueing > 150*time.Millisecond {
			t.Error("too slow, or too long a queue")
		}
	})
}

// TestMovesLoseNothing moves at arbitrary moments, with gaps and partial messages in both directions.
func TestMovesLoseNothing(t *testing.T) {
	for seed := range uint64(12) {
		synctest.Test(t, func(t *testing.T) {
			w, random := newWorld(t, seed, float64(seed%3)*0.05, fast), rand.New(rand.NewPCG(seed, 2))
			c, n := w.connect(), 0
			reliable, lossy := w.dial(0, "reliable"), w.dial(2, "lossy")
			traffic := func() {
				for range random.IntN(6) {
					check(t, c.Send(reliably("reliable", numbered(n))))
					check(t, c.Send(Message{Label: "lossy", Payload: lossyMessage(n)}))
					w.write(reliable, numbered(n))
					w.write(lossy, lossyMessage(n))
					n++
				}
				time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
			}
			for range 15 {
				traffic()
				pause(c)
				before := w.received.Load()
				if traffic(); w.received.Load() != before {
					t.Fatalf("seed %d: Receive ran during a pause", seed)
				}
				if random.IntN(4) == 0 {
					c.Resume()
					continue
				}
				state := c.Stop()
				c = w.node(nil)
				traffic()
				check(t, c.restore(w, state))
			}
			w.expect(n, n)
			until(t, "the sender ends", c.idle)
			if w.lossy.Load() < int64(n/4) {
				t.Errorf("seed %d: %d of %d lossy messages", seed, w.lossy.Load(), 2*n)
			}
		})
	}
}

func TestBlockedReceive(t *testing.T) {
	for _, moves := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w, gate := newWorld(t, 1, 0, fast), make(chan struct{})
			w.gate.Store(&gate)
			c, ch := w.connect(), w.dial(0, "reliable")
			for n := range 200 {
				w.write(ch, numbered(n))
			}
			if time.Sleep(time.Minute); ch.BufferedAmount() < 1<<20 {
				t.Error("the client was not slowed")
			}
			if pause(c); moves && w.node(nil).restore(w, c.Stop()) == nil {
				t.Error("later messages could overtake the blocked one")
			}
			close(gate)
			if c.Resume(); !moves {
				w.expect(200, 0)
			}
		})
	}
}

func TestLargeBacklogDoesNotMove(t *testing.T) {
	w := newWorld(t, 1, 0, fast)
	c := w.node(nil)
	c.start(w)
	for range movableBacklog / maxSendSize {
		check(t, c.Send(reliably("reliable", make([]byte, maxSendSize))))
	}
	if err := w.node(nil).restore(w, c.Stop()); err == nil || err.Error() != errBacklog.Error() {
		t.Errorf("got %v", err)
	}
}

func TestClientCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, fast)
		c := w.connect()
		for n := range 2 * maxChannels {
			ch := w.dial(uint16(n%2*2), "reliable")
			w.write(ch, numbered(n))
			w.expect(n+1, n)
			check(t, c.Send(reliably("reliable", numbered(n))))
			w.expect(n+1, n+1)
			check(t, ch.Close())
			until(t, "the node resets its stream", ch.closed.Load)
			check(t, c.Send(reliably("reliable", []byte("late"))))
		}
		check(t, w.client.Shutdown(t.Context()))
		check(t, c.Send(reliably("other", []byte("late"))))
		until(t, "the sender ends", c.idle)
		if n := w.dropped.Load(); n != 2*maxChannels+1 {
			t.Errorf("%d dropped messages were counted", n)
		}
	})
}

func TestLimitsOfTheClient(t *testing.T) {
	for want, exceed := range map[error]func(*world){
		errTooLarge: func(w *world) { w.write(w.dial(0, "reliable"), make([]byte, MaxMessageSize+1)) },
		errOpen:     func(w *world) { w.dial(0, strings.Repeat("x", maxLabel+1)) },
		errChannels: func(w *world) {
			for i := range uint16(maxChannels + 1) {
				w.dial(2*i, "reliable")
			}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1, 0, fast)
			w.connect()
			exceed(w)
			if err := <-w.failed; !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		})
	}
}

func TestStalledClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, fast)
		c := w.connect()
		w.dial(0, "lossy")
		time.Sleep(time.Second)
		message, queued := lossyMessage(255), 0
		for range 100 {
			check(t, c.Send(Message{Label: "lossy", Payload: message}))
			synctest.Wait() // what Pion has sent decides how much the flight takes
		}
		if n := w.dropped.Load(); n != int64(97-lossyLimit/cost(message)) { // two are in the flight
			t.Errorf("%d lossy messages were dropped", n)
		}
		for c.Send(reliably("reliable", message)) == nil {
			queued++
		}
		if err := <-w.failed; !errors.Is(err, ErrOverflow) || queued != queueLimit/cost(message) {
			t.Errorf("after %d messages: %v", queued, err)
		}
	})
}

func TestBudgetFailsTheLargestShare(t *testing.T) {
	w, budget := newWorld(t, 1, 0, fast), &Budget{limit: 16 << 20}
	large := w.node(budget)
	for range 80 {
		check(t, large.Send(reliably("reliable", make([]byte, 100_000))))
	}
	var receivers []*Channels
	for range 100 {
		receivers = append(receivers, w.node(budget))
	}
	for range 100 {
		shared := make([]byte, 100_000)
		for _, c := range receivers {
			check(t, c.Send(reliably("reliable", shared)))
		}
	}
	if !errors.Is(large.Send(reliably("reliable", nil)), ErrOverflow) || !errors.Is(<-w.failed, ErrOverflow) {
		t.Error("the largest queue has not failed")
	}
	for _, c := range receivers {
		c.Close()
	}
	if budget.used != 0 || len(budget.holders)+len(budget.backlogs) != 0 {
		t.Errorf("%d bytes are left", budget.used)
	}
}

func FuzzReceive(f *testing.F) {
	data := func(flags uint16, tsn, protocol uint32, payload []byte) []byte {
		return pad(parameter(flags, words(tsn, 0, protocol), payload))
	}
	f.Add(bytes.Join([][]byte{
		data(flagBegin|flagEnd, 1, protocolControl, words(messageOpen<<24, 0, 4<<16, 0)),
		data(flagEnd, 4, protocolBinary, []byte("b")), data(flagBegin, 3, protocolBinary, []byte("a")),
		chunk(chunkForwardTSN, words(2)), chunk(chunkSack, words(0, 9999, 1<<16, 2<<16|2)), chunk(chunkHeartbeat, parameter(1)),
		chunk(chunkReconfig, parameter(paramResetRequest, words(1, 0, 4, 0))), chunk(chunkShutdown, words(0)),
	}, nil))
	f.Add(initChunk(chunkInit, 1, 1, 1, nil))
	f.Add(append(pad(initChunk(chunkInitAck, 1, 1, 1, parameter(paramCookie, words(7)))), chunk(chunkCookieAck)...))
	f.Add(bytes.Join([][]byte{
		data(flagBegin|flagEnd, 1, protocolControl, words(messageOpen<<24, 0, 4<<16, 0)),
		data(flagEnd|flagUnordered, 5, protocolBinary, []byte("b")), data(flagBegin|flagUnordered, 4, protocolBinary, []byte("a")),
		chunk(chunkForwardTSN, words(2, 1)), chunk(chunkAbort),
	}, nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, established := range []bool{false, true} {
			a := &association{Established: established, Out: flight{Next: 1}}
			a.open(both[0], 1)
			s := &sender{flight: &a.Out, highest: 1, pipe: &pipe{in: make(chan []byte, 1)}}
			for c := range elements(b) {
				_, sack, err := a.receive(packet(0, 0, c))
				if err != nil {
					break
				}
				a.initiate()
				if a.requestReset(); sack != nil {
					s.acknowledge(sack, time.Now())
				}
				held := 0
				for _, f := range a.In.Held {
					held += cost(f.Payload)
				}
				if a.In.HeldBytes != held || len(a.In.Held) > 0 && !after(a.In.Held[0].TSN, a.In.Cumulative+1) {
					t.Fatalf("%+v", a.In)
				}
			}
		}
	})
}
