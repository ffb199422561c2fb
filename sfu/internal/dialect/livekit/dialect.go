package livekit

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// Name is that of the dialect.
const Name = lk.Dialect

const (
	// silenceLimit is the life of ICE consent (RFC 7675). A client that can resume has done so by then.
	silenceLimit = 30 * time.Second
	// maxUnsent bounds the responses that wait for the handler after a move, in bytes.
	maxUnsent = 1 << 20
)

// socket is the dialect of one peer.
type socket struct {
	peer  dialect.Peer
	id    string
	log   *slog.Logger
	ended atomic.Bool // the session has

	send    func([]byte) // nil: no websocket has sent its Hello
	next    func([]byte) // the websocket whose Hello is awaited
	handled uint64       // the number of the newest request
	// After a move, responses wait until the handler continues the client's websocket here.
	continues  bool
	unsent     [][]byte
	unsentSize int
}

// New implements dialect.Factory.
func New(p dialect.Peer) (dialect.Dialect, error) {
	return &socket{peer: p, id: p.Options().ID, log: p.Options().Log}, nil
}

func (s *socket) Attach(send func([]byte)) {
	s.send, s.next = nil, send

	c, joined := s.peer.Client().(*call)
	if joined && send == nil {
		c.data.websocketLost()
	}
}

func (s *socket) Reattach(send func([]byte)) func() { return func() { s.Attach(send) } }
func (s *socket) Resumable() bool                   { return !s.ended.Load() }
func (s *socket) Expect(json.RawMessage)            {}

// Skip leaves a gap in the numbers, which the next request shows.
func (s *socket) Skip() {}

func (s *socket) Receive(frame []byte) (func(), error) {
	in, err := lk.DecodeInbound(frame)
	return func() {
		if err != nil {
			s.end(lkpb.DisconnectReason_SIGNAL_CLOSE, lkpb.LeaveRequest_DISCONNECT, fmt.Errorf("malformed request: %w", err))
			return
		}
		s.handle(in, len(frame))
	}, nil
}

func (s *socket) handle(in lk.Inbound, size int) {
	c, joined := s.peer.Client().(*call)
	switch {
	case joined && c.move.defers(in, size):
	case in.Hello != nil:
		s.hello(*in.Hello, c)
	case !joined || s.send == nil || in.Number <= s.handled:
	case in.Number != s.handled+1:
		s.reconnect(errors.New("requests of the client were lost"))
	default:
		if s.handled++; c.joined {
			c.handle(in.Request)
		}
	}
}

// hello takes the first frame of a websocket. c is nil without a session.
func (s *socket) hello(h lk.Hello, c *call) {
	if s.next == nil {
		return
	}
	continues, unsent := s.continues, s.unsent
	s.send, s.next, s.continues, s.unsent, s.unsentSize = s.next, nil, false, nil, 0
	var request lkpb.JoinRequest
	err := proto.Unmarshal(h.Request, &request)
	switch {
	case err != nil:
		s.end(lkpb.DisconnectReason_JOIN_FAILURE, lkpb.LeaveRequest_DISCONNECT, fmt.Errorf("malformed join request: %w", err))
	case !h.Continues && !request.Reconnect:
		s.handled = 0
		s.join(h, &request)
	case c == nil || !c.joined || c.self.Profile.SID != h.Profile.SID:
		s.reconnect(errors.New("this node does not have the session that it resumes"))
	case !h.Continues:
		s.handled, c.move.unsettled = 0, h.Draining
		c.resume(&request)
	case continues:
		c.data.sequence.setDetached(false)
		for _, frame := range unsent {
			s.send(frame)
		}
	default: // responses may be lost
		s.leave(lkpb.DisconnectReason_MIGRATION, lkpb.LeaveRequest_RESUME)
	}
}

// features are what a client has announced when it joined.
type features struct {
	OneConnection bool
	// Pion may name no codec for a track, and reports a track only at its first packet.
	Pion bool
	// Rust is for the Rust SDK and those that wrap it.
	Rust bool
	// Replays is explained at the type sequence.
	Replays bool
	// ListsDisabled says that sync_state has all disabled tracks, so that the others are enabled. Swift lists none.
	ListsDisabled bool `json:",omitzero"`
	// FreshLines is for Safari, on which LiveKit reuses no m-line.
	FreshLines     bool
	AdaptiveStream bool
	Excluded       connection.Excluded `json:",omitzero"`
}

func (s *socket) join(h lk.Hello, request *lkpb.JoinRequest) {
	client, settings := request.GetClientInfo(), request.GetConnectionSettings()
	javaScript := client.GetSdk() == lkpb.ClientInfo_JS || client.GetSdk() == lkpb.ClientInfo_REACT_NATIVE
	c := newCall(s, features{
		OneConnection: h.OneConnection, Pion: client.GetSdk() == lkpb.ClientInfo_GO, AdaptiveStream: settings.GetAdaptiveStream(),
		Replays: javaScript, ListsDisabled: javaScript, Excluded: excludedFor(client),
		FreshLines: strings.Contains(strings.ToLower(client.GetBrowser()), "safari"),
		Rust:       slices.Contains([]lkpb.ClientInfo_SDK{lkpb.ClientInfo_RUST, lkpb.ClientInfo_NODE, lkpb.ClientInfo_PYTHON, lkpb.ClientInfo_CPP, lkpb.ClientInfo_UNITY}, client.GetSdk()),
	})
	c.first = request
	c.reception.Selection = dialect.Selection{Audio: settings.GetAutoSubscribe(), Video: settings.GetAutoSubscribe()}
	c.self.begin(h, request)
	j := c.join(h.Permission.GetRecorder())
	j.Metadata = c.self.Profile.Encode()
	if err := s.peer.Join(j); err != nil {
		s.end(lkpb.DisconnectReason_JOIN_FAILURE, lkpb.LeaveRequest_DISCONNECT, err)
	}
}

// reconnect ends the session, and has the client join again. Its SDK reports that to the application.
func (s *socket) reconnect(cause error) {
	s.end(lkpb.DisconnectReason_STATE_MISMATCH, lkpb.LeaveRequest_RECONNECT, cause)
}

func (s *socket) end(reason lkpb.DisconnectReason, action lkpb.LeaveRequest_Action, cause error) {
	if s.ended.Swap(true) {
		return
	}
	s.log.Warn("the session of a LiveKit client ends", "action", action.String(), "reason", fmt.Sprintf("%.300v", cause))
	s.leave(reason, action)
	s.peer.SetLeaveReason(reason.String())
	if c, joined := s.peer.Client().(*call); joined {
		c.self.end(reason)
		c.session.Post(s.peer.Leave) // a caller may be in the middle of a change of the subscriptions
	}
}

func (s *socket) leave(reason lkpb.DisconnectReason, action lkpb.LeaveRequest_Action) {
	leave := &lkpb.LeaveRequest{Reason: reason, Action: action, CanReconnect: action == lkpb.LeaveRequest_RECONNECT}
	s.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_Leave{Leave: leave}})
}

func (s *socket) tell(r *lkpb.SignalResponse) { s.tellEncoded(s.encode(r)) }

func (s *socket) encode(r *lkpb.SignalResponse) []byte {
	frame, err := lk.EncodeResponse(r)
	if err != nil {
		s.log.Warn("a response to a LiveKit client cannot be encoded", "error", err)
		return nil
	}
	return frame
}

// tellEncoded drops a frame for a client without a websocket, which gets the whole state when it resumes.
func (s *socket) tellEncoded(frame []byte) {
	switch {
	case frame == nil:
	case s.send != nil:
		s.send(frame)
	case s.continues && s.unsentSize+len(frame) <= maxUnsent:
		s.unsent, s.unsentSize = append(s.unsent, frame), s.unsentSize+len(frame)
	default:
		s.continues, s.unsent = false, nil
	}
}
