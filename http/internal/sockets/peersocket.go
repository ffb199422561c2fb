package sockets

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/http/internal/audit"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/budget"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/closereason"
	pb "github.com/fjord-media/fjord/proto"
)

// maxPeerMessage is the largest message of a peer, in bytes: an offer of many
// tracks. The media plane asks for no larger one.
const maxPeerMessage = 1 << 20

// servePeer is /socket/peer/websocket.
func (s *Sockets) servePeer(w http.ResponseWriter, r *http.Request) {
	s.serveSession(w, r, "peer", maxPeerMessage, (*peerSession).handle)
}

// serveSession passes each message of a peer or an agent to handle, until that returns false.
func (s *Sockets) serveSession(w http.ResponseWriter, r *http.Request, name string, maxMessage int64,
	handle func(*peerSession, context.Context, websocket.MessageType, []byte) bool,
) {
	socket := s.accept(w, r, name, maxMessage)
	if socket == nil {
		return
	}
	socket.setBudget(s.Budgets.Client("", r.RemoteAddr), false) // until it has a peer
	peer := peerSession{sockets: s, socket: socket, log: s.Logger, addr: access.ClientAddr(r), details: room.NewClientDetails(r.UserAgent(), nil)}
	defer peer.end()
	ctx := context.WithoutCancel(r.Context())
	for {
		kind, message, err := peer.read(ctx)
		if err != nil {
			peer.reason = fmt.Errorf("%s socket: %w: %w", name, disconnectOf(err), err)
			return
		}
		if !handle(&peer, ctx, kind, message) {
			peer.reason = room.ConnectionLost
			return
		}
	}
}

// peerSession is the state of one peer socket.
type peerSession struct {
	sockets *Sockets
	socket  *socket
	log     *slog.Logger
	addr    netip.Addr // see room.Client
	details room.ClientDetails
	room    room.PeerSession // nil: not authenticated
	reason  error            // why the socket ended

	budget     budget.Client // of its peer
	lastPeer   string        // last_peer_id of the AuthRequest
	wantsHosts bool          // likewise
	complaints logx.Quota
	unwatch    func() // see endWithKey; nil: it has not joined
	isRevoked  atomic.Bool
	pending    <-chan readResult // see awaitAdmission
}

// end tells the room, and waits for the last words.
func (p *peerSession) end() {
	if p.unwatch != nil {
		p.unwatch()
	}
	if p.isRevoked.Load() { // so its media do not wait for a resume
		p.reason = room.Removed
	}
	if p.room != nil {
		p.room.Gone(p.reason)
	}
	p.sockets.hosts.unsubscribe(p.socket)
	p.socket.close(closeNormal, "")
	<-p.socket.done
}

func (p *peerSession) refuse(code int, reason string) bool {
	p.socket.close(code, reason)
	return false
}

// handle reports false after the last message.
func (p *peerSession) handle(ctx context.Context, kind websocket.MessageType, text []byte) bool {
	if kind == websocket.MessageText {
		if p.room == nil {
			return p.refuse(closeInternal, "")
		}
		p.ignored("text frame")
		return true
	}
	var m pb.PeerMessage
	if proto.Unmarshal(text, &m) != nil {
		return p.refuse(closeInternal, "")
	}
	if p.room == nil {
		return p.authenticate(ctx, m.GetAuthRequest())
	}
	if event := m.GetMediaEvent(); event != nil {
		data := []byte(event.GetData())
		p.room.Receive(data)
		p.socket.conn.budget.Load().spendEvent(data)
		return true
	}
	if isCloudMediaEvent(&m) {
		return p.refuseCloudClient()
	}
	p.ignored("message")
	return true
}

func (p *peerSession) ignored(what string) {
	if ending, ok := p.complaints.Take(); ok {
		p.log.Warn("Received unexpected " + what + " of a peer, ignoring it" + ending)
	}
}

func (p *peerSession) authenticate(ctx context.Context, request *pb.PeerMessage_AuthRequest) bool {
	if request == nil {
		p.log.Warn("Received message from unauthenticated peer that is not authRequest.\nClosing the connection.")
		return p.refuse(closeNormal, "unauthenticated")
	}
	p.lastPeer = request.GetLastPeerId()
	p.wantsHosts = request.GetWantsHosts()
	authenticated := encodePeer(&pb.PeerMessage{Content: &pb.PeerMessage_Authenticated_{Authenticated: &pb.PeerMessage_Authenticated{}}})
	return p.open(ctx, request.GetToken(), &peerSink{socket: p.socket, client: room.Client{ID: request.GetClientId(), Addr: p.addr, Details: p.details}}, authenticated)
}

// open responds to the token of a peer or an agent, and reports whether the socket stays open.
func (p *peerSession) open(ctx context.Context, text string, sink *peerSink, authenticated []byte) bool {
	sink.client.SignedBy = project.KeyOfToken(strings.TrimSpace(text))
	err := p.enter(ctx, text, sink)
	if errors.Is(err, admit.ErrWaiting) && sink.client.ID == "" {
		err = p.awaitAdmission(ctx, func() error { return p.enter(ctx, text, sink) })
	}
	if errors.Is(err, admit.ErrWaiting) { // Fjord's client shows that, and reconnects
		return p.refuse(closeTryLater, admit.ErrWaiting.Error())
	}
	if err != nil {
		return p.refuseJoin(ctx, err, text)
	}
	p.socket.setBudget(p.budget, sink.client.Agent)
	p.socket.push(frame(authenticated))
	if p.wantsHosts {
		p.sockets.hosts.subscribe(p.socket)
	}
	sink.open()
	p.socket.joined.Store(true)
	p.socket.authenticated()
	p.endWithKey(sink.client.SignedBy)
	return true
}

// endWithKey closes the socket when the key is revoked that has signed its token.
func (p *peerSession) endWithKey(key string) {
	p.unwatch = p.sockets.Projects.AfterRevocation(key, func() {
		p.isRevoked.Store(true)
		p.socket.close(closeNormal, closereason.KeyRevoked)
	})
}

// refuseJoin closes the socket with the reason for an error, and reports false.
func (p *peerSession) refuseJoin(ctx context.Context, err error, text string) bool {
	if reason := refusalOf(err); reason != "" {
		p.sockets.Audit.Write(audit.Entry{Remote: p.addr.String(), Method: http.MethodGet, Target: "/socket/peer/websocket", Status: http.StatusForbidden})
		if token.IsJoin(strings.TrimSpace(text)) {
			p.log.Warn("join token refused", "reason", err)
		} else {
			p.sockets.authenticationFailed(reason)
		}
		if p.wasRemoved(ctx, text) {
			reason = "Peer removed"
		}
		return p.refuse(closeNormal, reason)
	}
	if errors.Is(err, budget.ErrExceeded) {
		return p.refuse(closeTryLater, err.Error())
	}
	if errors.Is(err, room.ErrUnreachable) || errors.Is(err, room.ErrDraining) || errors.Is(err, context.DeadlineExceeded) {
		p.log.Warn("peer must reconnect", slog.Any("error", err))
		return p.refuse(closeRestart, "Node not ready, connect again")
	}
	p.log.Error("peer cannot join", slog.Any("error", err))
	return p.refuse(closeInternal, "Internal server error")
}

// joinErrors are the reasons that SDKs know and do not reconnect after.
var joinErrors = []struct {
	err    error
	reason string
}{
	{token.ErrInvalid, "invalid token"},
	{token.ErrExpired, "expired token"},
	{room.ErrNotFound, "room not found"},
	{room.ErrPeerNotFound, "peer not found"},
	{room.ErrPeerConnected, "peer already connected"},
	{room.ErrPeerType, "invalid token: it is for another type of peer"},
	{admit.ErrLocked, admit.ErrLocked.Error()},
	{admit.ErrDenied, admit.ErrDenied.Error()},
	{admit.ErrWaitingRoomFull, "room is full"},
	{room.ErrProjectPeers, room.ErrProjectPeers.Error()},
	// of join tokens
	{room.ErrProjectRooms, room.ErrProjectRooms.Error()},
	{room.ErrIdentityTaken, "invalid token: an agent has this identity, or a peer with another value of hidden"},
	{room.ErrTokenRevoked, "peer not found"},
	{room.ErrPeerLimit, "room is full"},
	{room.ErrPeersDisabled, "invalid token: this server has no WebRTC peers"},
	{room.ErrNoAgents, "invalid token: the node of the room runs Fishjam, which has no hidden viewers"},
	{room.ErrNoIdentities, "invalid token: the node of the room runs Fishjam, which has no join tokens"},
}

// joinFunc is Options.Join.
type joinFunc = func(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error)

func (p *peerSession) join(ctx context.Context, join joinFunc, c token.Claims, sink *peerSink) error {
	p.log = p.sockets.Logger.With(slog.String("room_id", c.Room), slog.String("peer_id", c.Peer))
	sink.log = p.log
	client := p.sockets.Budgets.Client(c.Room, c.Peer)
	if err := client.Admit(ctx, budget.Joins); err != nil {
		return err
	}
	session, err := join(ctx, room.ID(c.Room), c.Peer, sink)
	if sink.ticket.Expired && (errors.Is(err, admit.ErrNoSession) || refusalOf(err) != "") {
		return fmt.Errorf("%w: %w", token.ErrExpired, err)
	}
	if err == nil {
		p.room, p.budget = session, client
	}
	return err
}
