//go:build bench && linux

package latency

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/testkit/signalclient"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// flood has one faulty client of ten, which toggles its mute, sets an attribute and sends a packet
// in a loop. The figures are those of the others.
func flood(t *trial) {
	const speaker, listener, faulty = 0, 1, 2
	var audio reception
	r := t.room(10, func(i int, p *signalclient.Participant) {
		p.Publishes, p.Speaks = i == speaker || i == faulty, i == speaker
		if i == listener {
			p.Observer.Audio = audio.take
		}
	})
	t.check(r.clients[listener].Subscribe(r.microphone(speaker), true))
	wait.For(t, "the listener receives audio", audio.restart)

	defer startLoop(t, r.clients[faulty])()
	time.Sleep(time.Second) // the requests begin when burst allowances are used up
	load := t.meter()
	t.put(floodDelay, "beside a client's loop at 1 kHz: request and response, p95 ms", r.roundTrips(30, 1).p95())
	changes := r.changes("state")
	sent := repeat(10, 1, func(int) {
		// LiveKit may disconnect the other clients too. Their changes then count as not arrived.
		if err := r.clients[0].SetAttribute("state", stamp(0)); t.column.name == thisBuild {
			t.check(err)
		}
	})
	d := changes.await(9*sent, 5*time.Second)
	t.put(floodDelay, "beside that loop: an attribute, p95 ms", d.p95())
	t.put(arrived, "beside that loop: an attribute, % that arrive", d.percentArrived())
	t.put(untargeted, "beside that loop: % of a core", load())
	longest, percentArrived := audio.result()
	t.put(audioGap, "beside that loop: longest time between audio packets, ms", longest)
	t.put(arrived, "beside that loop: audio packets, % that arrive", percentArrived)
}

// startLoop runs the faulty client's loop until stop, which also disconnects it.
func startLoop(t *trial, c *signalclient.Client) (stop func()) {
	var stopped atomic.Bool
	var loop sync.WaitGroup
	loop.Go(func() {
		began := time.Now()
		for i := 0; !stopped.Load(); i++ {
			time.Sleep(time.Until(began.Add(time.Duration(i) * time.Millisecond)))
			err := cmp.Or(c.Mute(i%2 == 1), c.SetAttribute("loop", stamp(0)), signalclient.Send(c.Reliable, []byte(stamp(100))))
			if err == nil || stopped.Load() {
				continue
			}
			if t.column.name == thisBuild { // it must slow the client; LiveKit may disconnect it instead
				t.Error("the loop has ended early:", err)
			}
			fmt.Printf("%s has disconnected the flooding client after %.1f s\n", t.column, time.Since(began).Seconds())
			return
		}
	})
	return func() {
		stopped.Store(true)
		c.Leave() // ends a write that the server does not read
		loop.Wait()
	}
}

// reception follows one audio track at a receiver.
type reception struct {
	mu             sync.Mutex
	packets        int
	first, highest uint16  // sequence numbers
	last, longest  float64 // the time of the last packet, and the longest interval
}

func (r *reception) take(p *rtp.Packet) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.packets == 0 || int16(p.SequenceNumber-r.highest) > 0 {
		r.highest = p.SequenceNumber
	}
	at := now()
	r.packets, r.longest, r.last = r.packets+1, max(r.longest, at-r.last), at
}

// restart begins the measurement at the last packet. It reports false if there has been none.
func (r *reception) restart() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.packets, r.first, r.longest = min(r.packets, 1), r.highest, 0
	return r.packets > 0
}

// result counts the time since the last packet too, so that audio that has stopped is a gap.
func (r *reception) result() (longest, percentArrived float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return max(r.longest, now()-r.last), percent(r.packets, int(r.highest-r.first)+1)
}
