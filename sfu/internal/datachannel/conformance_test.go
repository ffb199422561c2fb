package datachannel

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/sctp"
)

// With the lower seeds the client is passive. With the others, its INIT crosses ours.
func TestBothEndsInitiate(t *testing.T) {
	for seed := range uint64(24) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, seed, float64(seed%3)*0.1, fast)
			c := w.node(nil)
			c.SetRemote(Remote{Port: 5000})
			c.start(w)
			var err error
			if seed < 9 {
				w.client, err = sctp.ServerWithOptions(sctp.WithNetConn(w), sctp.WithLoggerFactory(quiet), sctp.WithRTOMax(2000))
			} else {
				time.Sleep(tickPeriod + time.Duration(int(seed)-16)*10*time.Millisecond)
				w.client, err = sctp.ClientWithOptions(sctp.WithNetConn(w), sctp.WithLoggerFactory(quiet), sctp.WithRTOMax(2000))
			}
			check(t, err)
			ch := w.dial(0, "reliable")
			for n := range 4 {
				w.write(ch, numbered(n))
				check(t, c.Send(reliably("reliable", numbered(n))))
			}
			w.expect(4, 4)
		})
	}
}

func TestInitiationEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, fast)
		c := w.node(nil)
		c.start(w)
		if time.Sleep(time.Minute); len(w.toClient) > 0 {
			t.Error("a client without data channels gets INIT")
		}
		c.SetRemote(Remote{Port: 5001})
		if time.Sleep(time.Minute); len(w.toClient) != maxAttempts || u16((<-w.toClient)[2:]) != 5001 || !c.idle() {
			t.Errorf("%d further packets", len(w.toClient))
		}
	})
}

func TestMaxMessageSizeOfTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0, fast)
		c := w.connect()
		c.SetRemote(Remote{MaxMessageSize: MaxMessageSize})
		state := c.Stop()
		c = w.node(nil)
		check(t, c.restore(w, state))
		w.dial(0, "reliable")
		for n := range 8 {
			check(t, c.Send(reliably("reliable", make([]byte, MaxMessageSize+1))))
			check(t, c.Send(reliably("reliable", numbered(n))))
		}
		if w.expect(0, 8); w.dropped.Load() != 8 || !slices.Equal(c.logged, []string{reasonSize}) {
			t.Errorf("%d drops, and the log has %q", w.dropped.Load(), c.logged)
		}
	})
}

func TestShutdownWaitsForOutstandingMessages(t *testing.T) {
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, seed, float64(seed%2)*0.05, fast)
			c := w.connect()
			w.write(w.dial(0, "reliable"), numbered(0))
			w.expect(1, 0)
			for n := range 40 {
				check(t, c.Send(reliably("reliable", numbered(n))))
			}
			check(t, w.client.Shutdown(t.Context()))
			if w.expect(1, 40); w.dropped.Load() != 0 {
				t.Errorf("%d drops", w.dropped.Load())
			}
			until(t, "the sender ends", c.idle)
		})
	}
}

func TestAbruptEndDropsVisibly(t *testing.T) {
	for _, end := range []func(*Channels){
		func(c *Channels) { c.receive(packet(defaultPorts, c.state.Tag, chunk(chunkAbort))) },
		func(c *Channels) {
			c.receive(packet(defaultPorts, c.state.PeerTag, parameter(chunkAbort<<8|flagReflected)))
		},
		(*Channels).linkClosed,
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 1, 0, fast)
			c, _ := w.connectStamped()
			for n := range 20 {
				if n == 10 {
					end(c)
				}
				check(t, c.Send(reliably("reliable", stamped('r', 15_000))))
			}
			until(t, "the sender ends", c.idle)
			if waiting, _ := c.Backlog(); waiting != nil || w.dropped.Load() != 20 || !slices.Equal(c.logged, []string{reasonClosed}) {
				t.Errorf("%v wait, %d drops, and the log has %q", waiting, w.dropped.Load(), c.logged)
			}
		})
	}
}

// Fragments of two ordered streams and an unordered one arrive in any order, some twice. After each,
// exactly those messages are delivered that are complete and follow no missing one of their stream.
func TestStreamsAreIndependent(t *testing.T) {
	const unordered = 2
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		a, first := &association{Established: true}, uint16(random.IntN(2)*65533)
		a.In.Cumulative = -uint32(random.IntN(20))
		for stream := range uint16(3) {
			a.Channels = append(a.Channels, &channel{Label: string(rune(stream)), Stream: stream, Open: true, Due: positionOf(first)})
		}
		type part struct {
			chunk           []byte
			stream, message int
		}
		var parts []part
		var missing [3][]int
		for range 20 {
			stream, size := random.IntN(3), 1+random.IntN(3)
			n := len(missing[stream])
			missing[stream] = append(missing[stream], size)
			for i := range size {
				flags := uint16(stream/unordered*flagUnordered + (1-min(i, 1))*flagBegin + (i+1)/size*flagEnd)
				header := words(a.In.Cumulative+1+uint32(len(parts)), uint32(stream)<<16|uint32(first+uint16(n)), protocolBinary)
				parts = append(parts, part{parameter(flags, header, []byte{byte(n)}), stream, n})
			}
		}
		order := random.Perm(len(parts))
		for i, at := range order {
			for _, p := range []part{parts[at], parts[order[random.IntN(i+1)]]} {
				_, _, err := a.receive(packet(0, 0, p.chunk))
				check(t, err)
			}
			missing[parts[at].stream][parts[at].message]--
			for stream, left := range missing {
				var got, want []int
				for n := 0; n < len(left) && (left[n] == 0 || stream == unordered); n++ {
					if left[n] == 0 {
						want = append(want, n)
					}
				}
				for _, m := range a.Inboxes[string(rune(stream))] {
					got = append(got, int(m[len(m)-1]))
				}
				if stream == unordered {
					slices.Sort(got)
				}
				if !slices.Equal(got, want) {
					t.Fatalf("seed %d: stream %d has %v, want %v", seed, stream, got, want)
				}
			}
		}
		if a.In.HeldBytes != 0 || a.In.Partial != nil {
			t.Fatalf("seed %d: %+v", seed, a.In)
		}
	}
}

func TestAbandonedMessageFreesItsStream(t *testing.T) {
	a := &association{Established: true, Channels: []*channel{{Label: "x", Stream: 1, Open: true, Due: positionOf(0)}}}
	for want, c := range [][]byte{
		parameter(flagBegin|flagEnd, words(3, 1<<16|1, protocolBinary), []byte("b")), // TSN 2 is of another stream
		chunk(chunkForwardTSN, words(1, 1<<16)),
	} {
		if _, _, err := a.receive(packet(0, 0, c)); err != nil || len(a.Inboxes["x"]) != want {
			t.Errorf("%q, %v", a.Inboxes, err)
		}
	}
}
