package roomactor

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

const (
	// probeAfter is the silence after which the node pings a client's websocket, so a client that sends
	// media gets no pings. run.Coarse may shorten this and probeRetry.
	probeAfter = 1500 * time.Millisecond
	// probeRetry is the time between the starts of two probes.
	probeRetry = time.Second
	// presentFor is how long a client counts as present after anything has arrived from it. It is the
	// precision of Connection.LeftAt, and leaves a probe half a second of RTT.
	presentFor = 2 * time.Second
	// lostAfter is the silence after which a failed probe ends the connection. A probe takes up to
	// 1.5 s, so the peer is reported within 15 s.
	lostAfter = 13 * time.Second
)

// liveness is what the media node has received from the client of a connection, on any path.
type liveness struct {
	answered atomic.Bool // the client has responded to a probe

	mu       sync.Mutex
	received time.Time
}

func (l *liveness) note(at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at.After(l.received) {
		l.received = at
	}
}

// lastReceived is the time of the client's last packet, message, response to a probe, or join.
func (s *stay) lastReceived() time.Time {
	s.liveness.note(s.lastPacket())
	s.liveness.mu.Lock()
	defer s.liveness.mu.Unlock()
	return s.liveness.received
}

// lastPacket is zero for a client that has sent none.
func (s *stay) lastPacket() time.Time {
	if media, ok := s.media.(interface{ LastPacket() time.Time }); ok {
		return media.LastPacket()
	}
	return time.Time{}
}

// silentSince is PeerReport.SilentSince.
func (s *stay) silentSince() time.Time {
	last := s.lastReceived()
	if time.Since(last) <= presentFor {
		return time.Time{}
	}
	return reportTime(last)
}

// watch probes the client whenever it is silent, until the session or its websocket ends. It uses
// Prober, which also reaches a websocket on another node.
func (s *session) watch() {
	s.stay.liveness.note(time.Now())
	if s.client.OneOffer == nil { // WHIP and WHEP have only their packets
		s.checkAfter(probeAfter)
	}
}

// checkAfter uses a timer, so that a session has no goroutine between its probes.
func (s *session) checkAfter(d time.Duration) {
	run.Timer(run.Coarse(d), func(error) { s.sink.Close(closeError, "Internal server error") }, func() {
		if s.watching.Err() == nil {
			s.checkAfter(s.check(s.watching))
		}
	})
}

// check returns the time until the next one.
func (s *session) check(ctx context.Context) time.Duration {
	began := time.Now()
	if silence := began.Sub(s.stay.lastReceived()); silence <= probeAfter-run.CoarseStep {
		return probeAfter - silence
	}
	if room.Answers(ctx, s.sink) && ctx.Err() == nil { // a Prober reports true when it is canceled
		s.stay.liveness.note(time.Now())
		s.stay.liveness.answered.Store(true)
		return probeAfter
	}
	if s.timedOut() {
		_ = s.member.room.local.system.Send(s.member.pid, clientSilent{s}) // no actor: nothing is left to end
	}
	return probeRetry - time.Since(began)
}

// timedOut reports whether the client's silence shows that it is gone. Many websocket libraries
// respond to pings only while their program reads. An agent may be busy for longer than lostAfter,
// and a client that has sent neither a packet nor a pong may not read at all, so both keep the
// websocket's own timeout.
func (s *session) timedOut() bool {
	responsive := !s.client.Agent && (s.stay.liveness.answered.Load() || !s.stay.lastPacket().IsZero())
	return responsive && s.watching.Err() == nil && run.Silence(s.stay.lastReceived()) >= s.silenceLimit()
}

func (s *session) silenceLimit() time.Duration { return max(lostAfter, s.client.ResumeGrace) }

// StopProbing is for a caller that has lost the node with a session's websocket, and delays
// PeerSession.Gone so that the client can reconnect. Failed probes then say nothing about the client.
func StopProbing(joined room.PeerSession) {
	if s, ok := joined.(*session); ok {
		s.stopWatching()
	}
}

// clientSilent says that a session has timed out.
type clientSilent struct{ session *session }

func (p *peerActor) disconnectSilent(s *session) {
	if s != p.session || !s.timedOut() {
		return
	}
	p.member.room.logPeer(slog.LevelInfo, p.member.id, "Peer %q has sent nothing for %v, disconnecting it", p.member.id, s.silenceLimit())
	p.disconnectLost(s)
}

// disconnectLost closes the websocket with a code after which a client that returns reconnects.
func (p *peerActor) disconnectLost(s *session) {
	if p.leave(s, s.reason(room.ConnectionLost)) {
		s.close(closeRestart, reasonSilent)
	}
}
