package sockets

import (
	"context"
	"net/http"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/agentwire"
	pb "github.com/fjord-media/fjord/proto"
)

// maxAgentMessage is the largest message of an agent, in bytes: 87 s of PCM at 24 kHz.
const maxAgentMessage = 4 << 20

// serveAgent is /socket/agent/websocket. After the first message, the agent's media read them.
func (s *Sockets) serveAgent(w http.ResponseWriter, r *http.Request) {
	s.serveSession(w, r, "agent", maxAgentMessage, (*peerSession).handleAgent)
}

// handleAgent reports whether the socket stays open.
func (p *peerSession) handleAgent(ctx context.Context, kind websocket.MessageType, message []byte) bool {
	if kind != websocket.MessageBinary {
		return p.refuse(closeRefused, "invalid message: expected a binary frame with an AgentRequest")
	}
	if p.room == nil {
		return p.authenticateAgent(ctx, message)
	}
	p.room.Receive(message)
	p.socket.conn.budget.Load().spendAgentRequest(message)
	return true
}

func (p *peerSession) authenticateAgent(ctx context.Context, message []byte) bool {
	var request pb.AgentRequest
	if proto.Unmarshal(message, &request) != nil || request.GetAuthRequest() == nil {
		p.log.Warn("agent refused: its first message is no authRequest")
		return p.refuse(closeNormal, "unauthenticated")
	}
	text := request.GetAuthRequest().GetToken()
	if token.IsJoin(text) {
		return p.refuseJoin(ctx, token.ClaimError("an agent needs the peer token of POST /room/{room_id}/peer"), text)
	}
	authenticated, _ := proto.Marshal(&pb.AgentResponse{Content: &pb.AgentResponse_Authenticated_{Authenticated: &pb.AgentResponse_Authenticated{}}})
	client := room.Client{Agent: true, Dialect: agentwire.Dialect(request.GetAuthRequest()), Details: p.details}
	return p.open(ctx, text, &peerSink{socket: p.socket, client: client}, authenticated)
}
