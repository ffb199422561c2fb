package membership

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
)

// world is another node, the network to it, and a subscriber that knows only the published changes.
type world struct {
	*Table
	t          *testing.T
	now, awake time.Time
	log        []string

	running, connected, announced bool
	creation                      uint32
	silentSince, lostAt           time.Time
	forgottenAt                   time.Time // when a restarted EPMD forgot the running node

	believed struct{ connected, responsive, dead bool }
}

const name = "x@h"

func (w *world) fail(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf(format+"\n%s", append(args, strings.Join(w.log, "\n"))...)
}

func (w *world) ranFor(since time.Time) time.Duration {
	return min(w.now.Sub(since), w.now.Sub(w.awake))
}

// subscribe checks that the changes form a valid history, and that no node is given up without cause.
func (w *world) subscribe() {
	b := &w.believed
	for _, c := range w.Changes() {
		w.log = append(w.log, fmt.Sprint("  change ", c.Kind, " to state ", c.Node.State()))
		alive, valid := w.running && c.Node.Creation == w.creation, true
		switch c.Kind {
		case Connected:
			valid, b.connected, b.dead = !b.responsive && c.Node.State() == Probing && !c.Node.IsServer(), true, false
		case Disconnected:
			valid, b.connected = b.connected && !b.responsive, false
		case Responsive:
			valid, b.responsive = b.connected && !b.responsive, true
		case Silent:
			valid, b.responsive = b.responsive, false
		case Stopped:
			valid = !b.responsive && c.Node.State() == Left
		case Died:
			valid, b.dead = !b.dead && !b.responsive && (!alive || w.ranFor(w.lostAt) >= DefaultGrace), true
		case Forgotten:
			valid = false
		}
		if !valid {
			w.fail("the last change is invalid")
		}
	}
	n := w.nodes[name]
	switch {
	case n == nil:
	case n.Connected != b.connected || n.Responsive != b.responsive || n.Declared != b.dead:
		w.fail("the subscriber believes %+v of %+v", *b, *n)
	case n.Ended() && w.running && !w.announced && n.Creation == w.creation:
		w.fail("a running node counts as ended")
	}
}

func (w *world) disconnect() {
	if w.connected {
		w.connected, w.lostAt = false, w.now
		w.Disconnect(name, w.now)
	}
}

func (w *world) tick(d time.Duration) {
	w.now = w.now.Add(d)
	before := w.believed.responsive
	w.Tick(w.now, w.awake)
	w.subscribe()
	if silent := w.ranFor(w.silentSince) > SuspectAfter; before && silent == w.believed.responsive {
		w.fail("silent for %s, responsive: %t", w.ranFor(w.silentSince), w.believed.responsive)
	}
	if w.nodes[name] != nil && !w.connected && w.ranFor(w.lostAt) >= DefaultGrace && !w.believed.dead {
		w.fail("the grace period has passed without a death")
	}
}

func (w *world) step(random *rand.Rand) {
	steps := []string{"connect", "hello", "beat", "beat", "late beat", "probe", "cut", "kill", "start", "stop", "dial", "restart EPMD", "tick", "tick", "pause"}
	step := steps[random.IntN(len(steps))]
	w.log = append(w.log, fmt.Sprint(w.now.Unix(), " ", step))
	switch {
	case step == "connect" && w.running && !w.announced:
		w.connected, w.forgottenAt = true, time.Time{}
		w.Connect(name, w.creation, w.now)
	case (step == "hello" || step == "beat") && w.connected:
		if w.Hear(name, w.creation, step == "hello", w.now) {
			w.silentSince = w.now
		}
	case step == "late beat" && w.Hear(name, w.creation+1, true, w.now):
		w.fail("a message of another run counts")
	case step == "probe" && w.connected:
		w.nodes[name].Found(fishjam.Released, &fishjam.Info{})
	case step == "cut", step == "kill":
		w.running = w.running && step == "cut"
		w.disconnect()
	case step == "start" && !w.running:
		w.running, w.announced, w.creation = true, false, w.creation+1
	case step == "stop" && w.connected:
		w.announced = true
		w.Stop(name)
		w.Leave(name, false)
	case step == "dial":
		w.DialFailed(name, !w.running || w.now.Sub(w.forgottenAt) < EPMDWait, w.now)
	case step == "restart EPMD" && w.now.Sub(w.forgottenAt) > time.Minute:
		w.DialFailed(name, false, w.now) // it refuses connections meanwhile
		w.forgottenAt = w.now
	case step == "tick":
		w.tick(time.Duration(random.IntN(4000)) * time.Millisecond)
	case step == "pause":
		w.now = w.now.Add(time.Minute)
		w.awake = w.now
		w.tick(0)
	}
	w.subscribe()
}

func TestRandomHistories(t *testing.T) {
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 0))
		w := &world{Table: NewTable(0), t: t, now: time.Unix(1000, 0), awake: time.Unix(0, 0), running: true, creation: 1}
		w.log = []string{fmt.Sprint("seed ", seed)}
		for range 100 {
			w.step(random)
		}
	}
}

func TestStates(t *testing.T) {
	table, now := NewTable(0), time.Unix(1000, 0)
	pass := func(d time.Duration) { now = now.Add(d); table.Tick(now, time.Unix(0, 0)) }
	for i, tt := range []struct {
		do   func()
		want State
	}{
		{func() { table.Connect(name, 1, now) }, Probing},
		{func() { table.nodes[name].Found(fishjam.Released, nil); pass(time.Hour) }, Member},
		{func() { table.Hear(name, 1, true, now); pass(SuspectAfter + 1) }, Suspect},
		{func() { table.Hear(name, 1, false, now) }, Member},
		{func() { table.Disconnect(name, now) }, Suspect},
		{func() { pass(DefaultGrace) }, Dead},
		{func() { table.Connect(name, 1, now) }, Probing},
		{func() { table.Leave(name, false); table.Disconnect(name, now) }, Left},
	} {
		if tt.do(); table.nodes[name].State() != tt.want {
			t.Fatalf("step %d: state %d, want %d", i, table.nodes[name].State(), tt.want)
		}
	}
}
