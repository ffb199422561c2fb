package rtc

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// leaveField is that of lkpb.SignalResponse, whose only member is a oneof.
const leaveField = 8

// resumeGrace is that of livekit-server: 15 s until ICE fails, and 5 s more.
const resumeGrace = 20 * time.Second

// sink is the room.PeerSink of one join of a session.
type sink struct {
	session *session
	peer    string
	ticket  admit.Ticket
	closed  atomic.Bool
}

func (k *sink) Send(frame []byte) {
	s := k.session
	switch out, err := livekit.DecodeOutbound(frame); {
	case k.closed.Load():
	case err != nil:
		k.Close(int(websocket.StatusInternalError), err.Error())
	case out.Profile != nil:
		s.tokens.update(k.peer, *out.Profile)
	case out.Connecting, out.Connected:
		s.readiness.setConnecting(out.Connecting)
	case out.Response != nil:
		s.respond(out.Response)
	}
}

func (s *session) respond(response []byte) {
	if field, _, _ := protowire.ConsumeTag(response); field == leaveField {
		var r lkpb.SignalResponse
		if proto.Unmarshal(response, &r) == nil {
			s.sendLeave(r.GetLeave().GetAction(), response)
			return
		}
	}
	s.client.Send(response)
}

// Close must not block, and its caller may hold locks that Gone and Join need.
func (k *sink) Close(code int, reason string) {
	if !k.closed.Swap(true) {
		run.Timer(0, k.session.crash, func() { k.session.closed(k, websocket.StatusCode(code), reason) })
	}
}

func (k *sink) Answers(ctx context.Context) bool { return k.session.client.Answers(ctx) }
func (k *sink) Ticket() admit.Ticket             { return k.ticket }

func (k *sink) Client() room.Client {
	j := k.session.join
	return room.Client{Dialect: livekit.Dialect, ID: k.session.sid, ResumeGrace: resumeGrace, Addr: j.addr, Details: j.details, SignedBy: j.claims.Caller.Key}
}
