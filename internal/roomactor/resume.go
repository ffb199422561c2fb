package roomactor

import (
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/sfu"
)

const resumeCheckPeriod = 250 * time.Millisecond

// resumablePeer is a MediaPeer whose session may continue on another websocket.
type resumablePeer interface {
	Resumable() bool
	Reattach(send func(mediaEvent []byte))
	Silence() time.Duration
}

func arrives(sink room.PeerSink) bool {
	m, ok := sink.(room.Migrating)
	return ok && m.Arrives()
}

func (o *MediaPeerOptions) addMigration(sink room.PeerSink) {
	if m, ok := sink.(room.Migrating); ok {
		o.Former, o.Standbys, o.Arriving = m.FormerTracks(), m.Standbys(), m.Arrives()
		o.Checkpoints, o.Checkpoint = m.KeepCheckpoint, m.Checkpoint()
	}
}

// noteResumable reports once per websocket that the client can resume, so that a drain may move it.
func (p *peerActor) noteResumable() {
	if m, ok := p.session.sink.(room.Migrating); ok && !p.session.announced {
		if _, p.session.announced = p.resumable(); p.session.announced {
			m.WillResume()
		}
	}
}

// migrates reports whether a connection ends because its client continues on another node.
func (s *session) migrates() bool {
	reason := s.reason("")
	return reason == room.NodeLost || reason == room.Replaced || reason == room.Moved
}

// retire has the media keep a peer's place for its next connection. It reports whether they do.
func retire(media MediaPeer, s *session) bool {
	once := s.client.OneOffer != nil
	r, ok := media.(interface{ Retire() })
	if ok && !once {
		r.Retire()
	}
	return ok && !once
}

// awaitingResume has a peer's actor check on a session without a websocket.
type awaitingResume struct {
	socketClosed
	deadline time.Time
}

func (p *peerActor) resumable() (resumablePeer, bool) {
	media, ok := p.media.(resumablePeer)
	return media, ok && media.Resumable()
}

// socketClosed ends the session, or keeps its media for a client that will resume.
func (p *peerActor) socketClosed(self *actor.Self, m socketClosed) {
	if m.session.client.Agent && m.reason == room.Left {
		p.awaitPlayout(self, awaitingPlayout{session: m.session, deadline: time.Now().Add(playoutLimit)})
		return
	}
	if peer, ok := p.media.(*sfu.Peer); ok && m.session == p.session {
		peer.Settle() // the room ignores a change that follows the leave
	}
	media, resumable := p.resumable()
	if m.session != p.session || !resumable || m.final || m.reason != room.ConnectionLost && m.reason != room.NodeLost {
		p.leave(m.session, m.reason)
		return
	}
	m.session.lost.Store(true)
	if p.endIfRevoked() { // it has joined, or moved here, after EndRevoked
		return
	}

	media.Reattach(nil)
	p.member.room.logPeer(slog.LevelInfo, p.member.id, "Peer %q has lost its websocket, waiting for it to resume", p.member.id)
	p.awaitResume(self, awaitingResume{m, time.Now().Add(max(room.ResumeWait, m.session.client.ResumeGrace))})
}

func (p *peerActor) awaitResume(self *actor.Self, m awaitingResume) {
	silenceLimit := max(room.ResumeSilence, m.session.client.ResumeGrace)
	if media, ok := p.resumable(); ok && m.session == p.session && media.Silence() < silenceLimit && time.Now().Before(m.deadline) {
		self.SendAfter(resumeCheckPeriod, m)
		return
	}
	p.leave(m.session, m.reason)
}

// changeSocket replaces the websocket of a client that can resume by another with the same client id.
// The call report and the other peers see one connection.
func (p *peerActor) changeSocket(req *actor.Request, m joinPeer) bool {
	old := p.session
	media, resumable := p.resumable()
	id := room.ClientOf(m.sink).ID
	if !resumable || arrives(m.sink) || id == "" || id != old.client.ID {
		return false
	}
	s := newSession(p.member, m.sink)
	if !p.member.succeed(old, s) {
		return false
	}
	p.session = s
	media.Reattach(m.sink.Send)
	p.noteResumable() // a drain must not take it for a client that cannot move until its first event
	old.close(closeNormal, room.ErrPeerConnected.Error())
	if m.session.Store(s); !m.taken.CompareAndSwap(false, true) {
		s.Gone(room.ConnectionLost) // the caller has given up
	}
	req.Reply(reply{value: s}, nil)
	return true
}

// succeed gives a session's connection to the next one. It reports false after release.
func (m *member) succeed(old, next *session) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ended {
		return false
	}
	m.session, next.stay = next, old.stay
	next.watch()
	c := &m.room.local.connections
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open[old.stay] != nil {
		c.open[old.stay] = next
	}
	return true
}
