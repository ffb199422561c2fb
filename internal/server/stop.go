package server

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/delivery"
	"github.com/fjord-media/fjord/internal/server/drain"
	"github.com/fjord-media/fjord/internal/server/recordings"
)

// A stop begins when the drain is over, or at the signal if there is none. All its waits for other nodes share
// one deadline. Each later step has its own limit, so slow nodes take no time from uploads and webhooks.
const (
	// nodesTime is for the moves, LiveKit's joins, the copies of the rooms, the components, the packets
	// of senders that have moved, and the segments of streams. Each also has a shorter limit of its own.
	nodesTime = 21 * time.Second
	// movesTime is added if no drain has moved the calls. Uploads have that much less without a drain.
	movesTime = 15 * time.Second
	// handOverTime is what span.Service.Leave may take after its context has ended.
	handOverTime = 4 * time.Second
	roomsTime    = drain.StopShare + drain.ComponentTime
)

// stopStep is a step of a stop, with the longest time that it may take.
type stopStep struct {
	name  string
	limit time.Duration
}

// stopSteps lists the steps of a stop. Their sum must fit the figures in docs/operate/restarts.md.
func stopSteps(spanning, drained bool) (steps []stopStep) {
	if spanning {
		steps = []stopStep{{"wait for other nodes", timeForNodes(drained)}, {"hand over the rooms", handOverTime}}
	} else if !drained {
		steps = []stopStep{{"wait for the signals of other nodes", drain.SignalWait}}
	}
	return append(steps,
		stopStep{"end the rooms", roomsTime},
		stopStep{"upload", recordings.Ending{Drained: drained}.FlushTime()},
		stopStep{"send the last webhooks", delivery.HookTime + drain.StopShare},
		stopStep{"close the connections and the services", drain.StopTime},
		stopStep{"close the state file", drain.StopShare},
	)
}

func timeForNodes(drained bool) time.Duration {
	if drained {
		return nodesTime
	}
	return nodesTime + movesTime
}

// timeAfterDrain is how much longer than FJ_DRAIN_TIMEOUT a supervisor must wait.
func timeAfterDrain(cfg config.Config) (sum time.Duration) {
	for _, step := range stopSteps(cfg.RoomRouting == config.RoutingSpanning, true) {
		sum += step.limit
	}
	return sum
}

// withNodesDeadline returns the context of a wait for other nodes. The first call of a stop sets the deadline.
func (s *server) withNodesDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	s.nodesDeadline.CompareAndSwap(nil, new(time.Now().Add(s.drain.Unused()+timeForNodes(s.drain.Drained()))))
	return context.WithDeadline(ctx, s.deadlineForNodes())
}

// deadlineForNodes is zero until a stop has waited for other nodes.
func (s *server) deadlineForNodes() time.Time {
	if deadline := s.nodesDeadline.Load(); deadline != nil {
		return *deadline
	}
	return time.Time{}
}

// restartsAtOnce is drain.Service.RestartsAtOnce, and shortens the rest of the stop.
func (s *server) restartsAtOnce(ctx context.Context) bool {
	s.quickRestart.Store(s.drain.RestartsAtOnce(ctx))
	return s.quickRestart.Load()
}

// leaveCluster gives the rooms of a spanning node to the others. A second signal ends the waits before the handover.
func (s *server) leaveCluster(signals Shutdown) {
	if !s.spans() || s.node == nil {
		return
	}

	unforced, cancel := s.withNodesDeadline(context.WithoutCancel(signals.Force))
	defer cancel()
	if signals.Graceful.Err() != nil {
		s.drain.KeepRooms(unforced)
	}

	ctx, cancel := s.withNodesDeadline(signals.Force)
	defer cancel()
	if s.frontend != nil && s.frontend.liveKitKeys.InUse() {
		s.finishLiveKitJoins(ctx)
	}
	s.cluster.AwaitCopies(ctx)
	if s.state != nil {
		s.delivery.Hooks.AwaitBacklog()
	}

	s.cluster.HandOver(unforced, !s.drain.Drained())
}

// endRooms follows leaveCluster, which has decided on the rooms that span.
func (s *server) endRooms(ctx context.Context, signalled bool) error {
	ctx, cancel := context.WithTimeout(ctx, roomsTime)
	defer cancel()

	if signalled && !s.spans() {
		keeping, cancel := context.WithTimeout(ctx, drain.StopShare)
		defer cancel()
		if s.drain.KeepRooms(keeping) {
			s.delivery.StopQuietly()
		}
	}

	return s.rooms.StopAll(ctx, !s.drain.Drained())
}
