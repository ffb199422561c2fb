package span

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

func TestStopWarnsOfPeersThatHaveNotMoved(t *testing.T) {
	for _, c := range []*connection{{}, {target: nodeB}} {
		synctest.Test(t, func(t *testing.T) {
			var log logtest.Buffer
			s := wire(Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
			s.media.parts["r"] = &part{connections: map[string]*connection{"ana": c}}

			s.moves.AwaitMoves(t.Context(), time.Minute)
			if warns := strings.Contains(log.String(), "FJ_DRAIN_TIMEOUT"); warns != (c.target != "") {
				t.Errorf("with a move to %q, the log is %q", c.target, log.String())
			}
		})
	}
}

// Its move has not begun, as when the window is full.
func TestStopWaitsForAPeerThatHasATarget(t *testing.T) {
	n := startLoneNode(t)
	for _, hasTarget := range []bool{true, false} {
		n.beside(func(b *beat) { b.Draining = !hasTarget }, func() {
			n.members.byName["c"].Draining = true
			n.moving, n.media.parts["r"] = true, &part{id: "r", connections: map[string]*connection{"ana": {resumes: true}}}

			if waits := !n.moves.allMoved(); waits != hasTarget {
				t.Errorf("it has a target: %t, and the stop waits: %t", hasTarget, waits)
			}

			n.moving = false
			clear(n.media.parts)
		})
	}
}

func TestMovedClientWaitsLongerOnlyForAPausedNode(t *testing.T) {
	const recordArrives = 5 * time.Second
	for name, c := range map[string]struct {
		quietAt time.Duration // from the end of the move
		waits   bool
	}{
		"a pause during the wait": {time.Second, true},
		"an earlier pause":        {-time.Minute, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, began := wire(Options{Members: membership.NewRegistry(0)}), time.Now()
			s.members.byName["b"] = &member{node: nodeB, heardAt: began, quietAt: began.Add(c.quietAt)}
			moved := &connection{client: room.Client{Dialect: livekit.Dialect}}
			p := &part{id: "r", connections: map[string]*connection{"ana": moved}}
			time.AfterFunc(recordArrives, func() { s.update(func() { clear(p.connections) }) })

			s.moves.awaitArrival(t.Context(), p, "ana", moved, nodeB)
			if took := time.Since(began); (took == recordArrives) != c.waits || took > recordArrives {
				t.Errorf("%s: it waits for %v", name, took)
			}
		})
	}
}
