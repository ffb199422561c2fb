package roomactor

import (
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/component/agent"
	"github.com/fjord-media/fjord/internal/room"
)

const (
	// playoutLimit is how long an agent's queued audio plays on after the agent has closed its websocket.
	playoutLimit       = 10 * time.Second
	playoutCheckPeriod = 100 * time.Millisecond
)

// awaitingPlayout has a peer's actor check on an agent that has closed its websocket.
type awaitingPlayout struct {
	session  *session
	deadline time.Time
}

// awaitPlayout ends the session once its audio has been played.
func (p *peerActor) awaitPlayout(self *actor.Self, m awaitingPlayout) {
	if media, ok := p.media.(*agent.Agent); ok && m.session == p.session && media.PlayOut() {
		if time.Now().Before(m.deadline) {
			m.session.lost.Store(true)
			self.SendAfter(playoutCheckPeriod, m)
			return
		}
		p.member.room.logPeer(slog.LevelInfo, p.member.id, "agent's queued audio dropped %v after its websocket closed", playoutLimit)
	}
	p.leave(m.session, room.Left)
}

// stopPlayback precedes the close of a websocket, so that an agent still gets its playback positions.
func stopPlayback(media MediaPeer) {
	if a, ok := media.(*agent.Agent); ok {
		a.StopPlayback()
	}
}
