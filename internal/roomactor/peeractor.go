package roomactor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/component/agent"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// peerActor is a peer: it alone talks to the peer's media, so that what a
// client sends can end this peer and nobody else.
type peerActor struct {
	member  *member
	session *session // nil: no socket is joined
	media   MediaPeer

	complaints logx.Quota
}

// joinPeer is the request to join a socket.
type joinPeer struct {
	sink room.PeerSink
	dead *session // joined perhaps, but its client does not answer
	// taken decides who ends the session when the caller gives up waiting: true
	// is set by the room that answers, or by the caller that gave up.
	taken   *atomic.Bool
	session *atomic.Pointer[session]
}

// Init does nothing: media begins when a socket joins.
func (p *peerActor) Init(*actor.Self) error { return nil }

// Handle obeys room and socket.
func (p *peerActor) Handle(self *actor.Self, msg any) error {
	switch m := msg.(type) {
	case mediaEventReceived:
		p.receive(m)
	case socketClosed:
		p.socketClosed(self, m)
	case awaitingResume:
		p.awaitResume(self, m)
	case awaitingPlayout:
		p.awaitPlayout(self, m)
	case clientSilent:
		p.disconnectSilent(m.session)
	case keyRevoked:
		p.endIfRevoked()
	case mediaFailed:
		if err := p.mediaFailed(m.err); err != nil {
			return err
		}
	case *actor.Request:
		p.handleRequest(m)
	}
	if p.session == nil {
		p.member.reportIfIdle()
	}
	return nil
}

func (p *peerActor) handleRequest(req *actor.Request) {
	m, ok := req.Msg.(joinPeer)
	if !ok {
		req.Reply(nil, room.ErrUnsupported)
		return
	}
	ticket := admit.TicketOf(m.sink)
	if p.session != nil && p.session != m.dead && !ticket.Replaces(admit.TicketOf(p.session.sink).Session) {
		req.Reply(reply{value: p.session, err: room.ErrPeerConnected}, nil)
		return
	}
	replaces := p.session != nil
	if replaces {
		if p.changeSocket(req, m) {
			_ = p.member.room.local.system.Send(p.member.room.actor(), sessionChanged{p.member, ticket.Session}) // no room: it has ended
			return
		}
		p.replaceSession(replacementText(p.session.sink, m.sink))
	}
	if err := p.join(req, m); err != nil {
		if replaces {
			p.tellLeft(room.Replaced)
		}
		req.Reply(reply{err: err}, nil)
	}
}

// replacementText is a close reason after which a replaced client does not reconnect. Fishjam's
// clients, which have no id, stop only at the reasons of a refused token. Fjord's clients take
// "peer already connected" for their own dead websocket.
func replacementText(old, next room.PeerSink) string {
	id := room.ClientOf(old).ID
	if admit.TicketOf(next).Replace && id != "" && id != room.ClientOf(next).ID {
		return removalText(admit.OtherDevice)
	}
	return room.ErrPeerConnected.Error()
}

// replaceSession ends a session for the peer's next websocket. The peer stays connected.
func (p *peerActor) replaceSession(reason string) {
	entry := p.member.room
	_ = entry.local.system.Send(entry.actor(), replaced{p.member, retire(p.media, p.session)}) // no room: it has ended
	p.session.report(room.Replaced)
	p.session, p.media = nil, nil
	if old := p.member.drop(); old != nil {
		old.close(closeNormal, reason)
	}
}

// join begins the media; the room answers the request.
func (p *peerActor) join(req *actor.Request, m joinPeer) error {
	entry := p.member.room
	media, err := entry.mediaRoom()
	if err != nil {
		return err
	}
	client := room.ClientOf(m.sink)
	options := MediaPeerOptions{
		ID: p.member.id, Simulcast: p.member.simulcast, Metadata: p.member.metadata, AgentRate: p.member.agentRate,
		Dialect: client.Dialect, OneOffer: client.OneOffer, local: client.Local, ClientAddr: client.Addr, Entered: client.Entered,
	}
	if options.Entered.IsZero() {
		options.Entered = *p.member.entered.Load()
	}
	options.addMigration(m.sink)
	peer, err := media.AddPeer(options)
	if err != nil {
		return fmt.Errorf("join media: %w", err)
	}
	s := newSession(p.member, m.sink)
	if !p.member.hold(s, peer) {
		peer.Close()
		return room.ErrPeerNotFound
	}
	p.session, p.media = s, peer
	m.session.Store(s)
	if options.Arriving || options.Checkpoint != nil { // it publishes at once, and the room takes tracks only from a connected peer
		defer peer.Attach(m.sink.Send)
	} else {
		peer.Attach(m.sink.Send)
	}
	if entry.local.system.Send(entry.actor(), joined{p.member, s, m.taken, req}) != nil {
		return room.ErrNotFound // the room's end releases the member
	}
	return nil
}

func (p *peerActor) receive(m mediaEventReceived) {
	defer m.session.handled(m.event)
	if m.session != p.session {
		return
	}
	p.noteResumable()
	var refused *agent.RequestError
	if err := p.media.Receive(m.event); errors.As(err, &refused) {
		p.refuse(refused)
	} else if err != nil {
		p.ignored(err)
	}
}

// refuse disconnects an agent. Its peer stays in the room.
func (p *peerActor) refuse(err *agent.RequestError) {
	p.member.room.logPeer(slog.LevelWarn, p.member.id, "agent disconnected: %v", err)
	if s := p.session; p.leave(s, room.ConnectionLost) {
		s.sink.Close(err.Code, err.Reason)
	}
}

// ignored logs what is wrong with a media event; the error may quote it.
func (p *peerActor) ignored(err error) {
	if ending, ok := p.complaints.Take(); ok {
		p.member.room.logPeer(slog.LevelWarn, p.member.id, "Ignored media event: %.300v%s", err, ending)
	}
}

// leave ends the media of a socket that is gone. The room hears of it before
// it hears of the tracks that go.
// It reports false if the session was replaced or released, which closes its socket.
func (p *peerActor) leave(s *session, reason room.Disconnect) bool {
	if s != p.session {
		return false
	}
	s.report(reason)
	// A spanning room removes its local peer once that has left, which must not close the socket with "Peer removed".
	open := p.member.takeSession() != nil
	p.tellLeft(reason)
	if s.migrates() {
		retire(p.media, s)
	}
	p.session, p.media = nil, nil
	s.end()
	p.member.drop()
	return open
}

func (p *peerActor) tellLeft(reason room.Disconnect) {
	room := p.member.room
	_ = room.local.system.Send(room.actor(), left{p.member, reason}) // no room: it has ended
}

// Terminate closes what is left. Who ends a peer on purpose has closed its
// socket with a reason before.
func (p *peerActor) Terminate(_ *actor.Self, reason error) {
	code, text := closeNormal, reasonStopped
	if actor.Crashed(reason) {
		code, text = closeError, crashText(reason)
	}
	if p.member.room.suspends(reason) {
		code, text = closeRestart, reasonRestart
	}
	p.member.release(code, text)
	p.member.drop()
}

// mediaFailed says that a peer's media have ended with an error, which may be nil.
type mediaFailed struct{ err error }

// mediaFailed returns the reason for a crash, which deletes the peer. A network outage during the DTLS
// handshake only disconnects it, so that the client's token stays valid.
func (p *peerActor) mediaFailed(err error) error {
	switch {
	case err == nil:
		return mediaCrash{}
	case !errors.Is(err, context.DeadlineExceeded):
		return mediaCrash{err.Error()}
	case p.session != nil:
		p.disconnectLost(p.session)
	}
	return nil
}

// mediaCrash is the reason of a peer whose media failed.
type mediaCrash struct{ text string }

func (m mediaCrash) Error() string {
	if m.text == "" {
		return "media failed"
	}
	return m.text
}

// crashText is the close reason of a crashed peer's socket.
func crashText(reason error) string {
	if text := knownReason(reason); text != "" {
		return text
	}
	return reasonCrashed
}

// knownReason is what notifications tell of a crash: nothing of a panic.
func knownReason(reason error) string {
	if m, ok := errors.AsType[mediaCrash](reason); ok {
		return m.text
	}
	return ""
}
