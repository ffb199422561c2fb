package qualitysim

import (
	"cmp"
	"encoding/json"
	"log/slog"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/tally"
	"github.com/fjord-media/fjord/sfu/transport"
)

// scenario is an entry of the browser benchmark's file.
type scenario struct {
	On               string
	RTT              float64
	Seconds          int64
	Download, Upload bool
	Screen           string
	Steps            []struct {
		At       float64
		Down, Up json.RawMessage
	}

	playoutLimit time.Duration
}

func scenarios(t *testing.T) (all map[string]scenario) {
	text, err := os.ReadFile(cmp.Or(os.Getenv("SCENARIOS"), "../../../test/bench/quality/scenarios.json"))
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// figures are those of the browser benchmark, and some that only a simulation has.
type figures struct {
	frozen, picture float64
	lostAudio       float64 // percent of the packets that arrived in no form
	upKbps          float64
	limited         bool // the publisher got a REMB
	timeline        []byte

	longest, age, keyFrames float64 // of a screen
	mostAsked, lastAsked    float64 // playout delay in ms
}

// call is a publisher and a subscriber on one node.
type call struct {
	scenario
	seed       uint64
	now        millis
	publisher  *publisher
	subscriber *subscriber
	transfer   *cubic // nil: none
}

func simulate(t *testing.T, s scenario, seed uint64) (f figures) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // wakeups of threads would take most of the time
	synctest.Test(t, func(t *testing.T) {
		n, counts := &network{inbox: make(chan datagram, 1024)}, &tally.Set{}
		socket, err := transport.Listen(transport.Options{ListenIP: serverAddr.Addr(), Machine: n, Tally: counts})
		if err != nil {
			t.Fatal(err)
		}
		tasks := run.NewGroup(t.Context(), "node", nil)
		defer func() { tasks.Stop(); _ = socket.Close() }()
		node, random := forward.NewNode(socket, counts, tasks, slog.Default(), false), rand.New(rand.NewPCG(seed, 0))
		time.Sleep(time.Duration(random.Int64N(500))*time.Millisecond + time.Millisecond/2) // between the server's timers

		node.MaxPlayoutDelay = s.playoutLimit
		c := &call{scenario: s, seed: seed}
		var audio, video *forward.Track
		c.publisher, audio, video = newPublisher(n.addHost(t, socket, node), node, random, s.Screen)
		c.subscriber = newSubscriber(n.addHost(t, socket, node))
		for _, h := range n.hosts {
			c.shape(h, json.RawMessage("{}"), json.RawMessage("{}"))
		}
		c.runUntil(2000)
		c.subscriber.subscribe(audio, video, s.playoutLimit > 0)
		c.runUntil(5000 + random.Int64N(1000))
		f = c.measure()
	})
	return f
}

func (c *call) impaired() *host {
	if c.On == "publisher" {
		return c.publisher.host
	}
	return c.subscriber.host
}

func (c *call) delay(h *host) float64 {
	if h == c.impaired() {
		return cmp.Or(c.RTT, 80) / 2
	}
	return 10
}

// shape changes the directions that are not nil, from the benchmark's defaults.
func (c *call) shape(h *host, down, up json.RawMessage) {
	for i, changes := range []json.RawMessage{down, up} {
		if shape := (netem.Shape{Delay: c.delay(h), Kbps: 20_000, Queue: 200}); changes != nil {
			h.check(json.Unmarshal(changes, &shape))
			[]*direction{&h.down, &h.up}[i].Set(shape, c.seed, uint64(i+1), time.Now())
		}
	}
}

func (c *call) runUntil(end millis) {
	for ; c.now < end; c.now++ {
		clock := time.Now()
		c.publisher.host.step(c.now, clock)
		c.subscriber.host.step(c.now, clock)
		if c.transfer != nil {
			c.transfer.step(clock)
		}
		time.Sleep(time.Millisecond + 1) // so that no timer of the server fires at the time of a step
	}
}

// measure runs the steps of the scenario.
func (c *call) measure() figures {
	from, to, h := c.now, c.now+1000*c.Seconds, c.impaired()
	offered, keyFrames := c.publisher.up.offered, c.publisher.keyFrames
	if s := c.publisher.screen; s != nil {
		s.changing = true
	}
	for i, step := range c.Steps {
		c.runUntil(from + millis(1000*step.At))
		if c.shape(h, step.Down, step.Up); i == 0 && (c.Download || c.Upload) {
			c.runUntil(c.now + millis(3*c.delay(h))) // the handshake
			c.transfer = &cubic{link: &h.down.Link, ackDelay: time.Duration(c.delay(h)) * time.Millisecond, window: 10}
			if c.Upload {
				c.transfer.link = &h.up.Link
			}
		}
	}
	c.runUntil(to)
	f := c.subscriber.player.judge(from, to)
	f.upKbps, f.limited = float64(8*(c.publisher.up.offered-offered))/float64(to-from), !math.IsInf(c.publisher.gcc.remb, 1)
	f.longest, f.age = c.subscriber.player.currency(from, to)
	f.keyFrames, f.mostAsked, f.lastAsked = float64(c.publisher.keyFrames-keyFrames), c.subscriber.player.mostAsked, c.subscriber.player.asked
	first, last := from/audioTime, (to-2500)/audioTime // later ones may still be in a queue
	for n := first; n < last; n++ {
		if !c.subscriber.heard[uint32(n)] {
			f.lostAudio += 100 / float64(last-first)
		}
	}
	return f
}
