package span

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

func TestNodesThatAMovedClientWaitsFor(t *testing.T) {
	n := startLoneNode(t)
	owner, liveKit := n.opts.Self, room.Client{Dialect: livekit.Dialect}
	for name, test := range map[string]struct {
		c      *connection
		target replica.Node
		want   []replica.Node
	}{
		"it does not resume":        {&connection{}, nodeB, nil},
		"it resumes":                {&connection{resumes: true}, nodeB, []replica.Node{owner}},
		"it moves to the owner":     {&connection{resumes: true}, owner, nil},
		"it cannot join once again": {&connection{resumes: true, client: liveKit}, nodeB, []replica.Node{owner, nodeB}},
	} {
		if got := locked(n.shared, func() []replica.Node { return n.moves.reportersOf("r", test.c, test.target) }); !slices.Equal(got, test.want) {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

func TestMoveWaitsOnlyBrieflyForATrunk(t *testing.T) {
	n, now := startLoneNode(t), time.Now()
	n.beside(func(*beat) {}, func() {
		n.members.byName["b"].quietAt = now
		if !n.placer.trunkResumes(nodeB, now) || n.placer.trunkResumes(nodeB, now.Add(silenceLimit)) || n.placer.trunkResumes(nodeC, now) {
			t.Error("it does not wait after a pause, or waits for a trunk that stays down")
		}
	})
}

func TestRefusalOfAReplacedMoveStaysOnItsNode(t *testing.T) {
	var refusals atomic.Int32
	var ended atomic.Bool
	s := startService(t, roomrecord.NodeOf("a", 1), func(_ string, message []byte) error {
		refusals.Add(int32(strings.Count(string(message), `"Refused"`)))
		ended.Store(ended.Load() || strings.Contains(string(message), `"Refused":"full"`))
		return nil
	})
	connect(s, "b")
	d := s.signaling.websockets
	first := make(chan context.Context, 1)
	d.mu.Lock()
	d.serve(socketKey{"b", 1}, joining{}, func(ctx context.Context, _ *remoteSocket) (room.PeerSession, error) {
		first <- ctx
		return nil, errSuperseded
	})
	d.serve(socketKey{"b", 1}, joining{}, func(context.Context, *remoteSocket) (room.PeerSession, error) {
		<-(<-first).Done()
		return nil, errFull
	})
	d.mu.Unlock()
	wait.For(t, "the later move is refused", ended.Load)
	if got := refusals.Load(); got != 1 {
		t.Errorf("the signaling node gets %d refusals", got)
	}
}
