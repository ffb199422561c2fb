package sockets

import (
	"context"
	"net/http"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/http/internal/audit"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/rules/project"
	pb "github.com/fjord-media/fjord/proto"
)

// maxServerMessage is the largest message of a server, in bytes.
const maxServerMessage = 64 << 10

const notAllowed = "operation not allowed"

// serveServer is /socket/server/websocket.
func (s *Sockets) serveServer(w http.ResponseWriter, r *http.Request) {
	socket := s.accept(w, r, "server", maxServerMessage)
	if socket == nil {
		return
	}
	session := serverSession{sockets: s, socket: socket, client: r.RemoteAddr}
	defer session.end()
	ctx := context.WithoutCancel(r.Context())
	for {
		kind, message, err := socket.read(ctx)
		if err != nil || !session.handle(ctx, kind, message) {
			break
		}
	}
}

// serverSession is the state of one server socket.
type serverSession struct {
	sockets *Sockets
	socket  *socket
	client  string  // its address
	topics  *topics // nil: it has not authenticated
	release []func()
}

// end waits for the last words.
func (s *serverSession) end() {
	if s.topics != nil {
		for _, topic := range s.topics.byEventType() {
			topic.remove(s.socket.outbox)
		}
	}
	for _, release := range s.release {
		release()
	}
	s.socket.close(closeNormal, "")
	<-s.socket.done
}

func (s *serverSession) refuse(code int, reason string) bool {
	s.socket.close(code, reason)
	return false
}

// unexpected ends the socket. What was said is not logged: it may be secret.
func (s *serverSession) unexpected() bool {
	s.sockets.Logger.Warn("Received unexpected message on server WS.\nClosing the connection.")
	return s.refuse(closeRefused, notAllowed)
}

// handle reports false after the last message.
func (s *serverSession) handle(ctx context.Context, kind websocket.MessageType, text []byte) bool {
	if kind == websocket.MessageText {
		return s.unexpected()
	}
	var m pb.ServerMessage
	if proto.Unmarshal(text, &m) != nil {
		return s.refuse(closeInternal, "")
	}
	if s.topics == nil {
		return s.authenticate(ctx, m.GetAuthRequest())
	}
	if m.GetSubscribeRequest() == nil {
		return s.unexpected()
	}
	return s.subscribe(m.GetSubscribeRequest().GetEventType())
}

func (s *serverSession) authenticate(ctx context.Context, request *pb.ServerMessage_AuthRequest) bool {
	if request == nil {
		s.sockets.Logger.Warn("Received message on server WS that is not auth_request.\nClosing the connection.")
		return s.refuse(closeNormal, "invalid auth request")
	}

	caller, fault := access.Backend(ctx, request.GetToken(), s.client, s.sockets.Token, s.sockets.Old, s.sockets.Projects)
	switch {
	case fault == access.Unverified:
		return s.refuse(closeRestart, fault)
	case fault == access.InvalidToken:
		s.audit(caller, http.StatusUnauthorized)
		s.sockets.authenticationFailed("invalid token")
		return s.refuse(closeNormal, "invalid token")
	case fault != "":
		s.audit(caller, http.StatusUnauthorized)
		return s.refuse(closeNormal, fault)
	case !s.sockets.Projects.AllowRequest(caller.Project):
		s.audit(caller, http.StatusTooManyRequests)
		return s.refuse(closeTryLater, "the project sends too many requests")
	}

	s.audit(caller, http.StatusSwitchingProtocols)
	s.admit(caller)
	s.socket.push(frame(notification.Marshal(&pb.ServerMessage{
		Content: &pb.ServerMessage_Authenticated_{Authenticated: &pb.ServerMessage_Authenticated{}},
	})))
	s.socket.authenticated()
	s.sockets.Logger.Info("Server WS authenticated.")
	return true
}

// admit gives the socket what its caller may see, for as long as the key is valid.
func (s *serverSession) admit(caller project.Caller) {
	s.topics = &s.sockets.topics
	if !caller.SeesAll {
		own, release := s.sockets.ofProjects.hold(caller.Project)
		s.topics, s.release = own, append(s.release, release)
	}
	s.release = append(s.release, s.sockets.Projects.AfterRevocation(caller.Key, func() { s.socket.close(closeNormal, "invalid token") }))
}

func (s *serverSession) audit(caller project.Caller, status int) {
	s.sockets.Audit.Write(audit.Entry{
		Key: caller.Key, Project: caller.Project, Remote: s.client, Method: http.MethodGet, Target: "/socket/server/websocket", Status: status,
	})
}

// subscribe answers before the first notification.
func (s *serverSession) subscribe(kind pb.ServerMessage_EventType) bool {
	topic, ok := s.topics.byEventType()[kind]
	if !ok {
		return s.unexpected()
	}
	s.socket.listens.Store(true)
	topic.paced.Do(func() { s.sockets.group.GoRestarting("pace", topic.pace) })
	topic.add(s.socket.outbox, frame(notification.Marshal(&pb.ServerMessage{Content: &pb.ServerMessage_SubscribeResponse_{
		SubscribeResponse: &pb.ServerMessage_SubscribeResponse{EventType: kind},
	}})))
	return true
}

func (s *Sockets) authenticationFailed(reason string) {
	s.Logger.Warn("Authentication failed, reason: " + reason + ".\nClosing the connection.")
}
