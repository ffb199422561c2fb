package rtc

import (
	"errors"
	"net/http"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/closereason"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

var errRoomDeleted = errors.New("the token was issued before the room was deleted")

// refusal is an error whose text is for the client.
type refusal struct {
	status int
	error
}

// describe is the response to a refused request. SDKs give up after a status below 500. They take
// a 404 with any other text for a missing route.
func describe(err error) (status int, text string) {
	if r, ok := errors.AsType[refusal](err); ok {
		return r.status, r.Error()
	}
	if _, ok := errors.AsType[*room.InputError](err); ok || errors.Is(err, room.ErrTooLarge) {
		return http.StatusBadRequest, err.Error()
	}
	switch {
	case errors.Is(err, room.ErrNoIdentities), errors.Is(err, room.ErrNoAgents), errors.Is(err, admit.ErrNoDialect):
		return http.StatusServiceUnavailable, "the node of the room runs Fishjam, or does not take LiveKit's clients"
	case errors.Is(err, room.ErrNotFound):
		return http.StatusNotFound, "requested room does not exist"
	case errors.Is(err, room.ErrProjectRooms):
		return http.StatusForbidden, room.ErrProjectRooms.Error()
	case errors.Is(err, room.ErrProjectPeers):
		return http.StatusForbidden, room.ErrProjectPeers.Error()
	case errors.Is(err, room.ErrPeerLimit):
		return http.StatusForbidden, "room is full"
	}
	for status, all := range map[int][]error{
		http.StatusUnauthorized:       {errRoomDeleted, room.ErrTokenRevoked},
		http.StatusForbidden:          {admit.ErrLocked, admit.ErrDenied, admit.ErrWaitingRoomFull, room.ErrIdentityTaken, room.ErrPeersDisabled},
		http.StatusServiceUnavailable: {admit.ErrWaiting},
	} {
		for _, known := range all {
			if errors.Is(err, known) {
				return status, known.Error()
			}
		}
	}
	return http.StatusServiceUnavailable, "node not ready, connect again"
}

// leave tells a client why its websocket ends, and what to do next.
type leave struct {
	reason lkpb.DisconnectReason
	action lkpb.LeaveRequest_Action
}

func (l leave) encode() []byte {
	return encode(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_Leave{Leave: &lkpb.LeaveRequest{
		Reason: l.reason, Action: l.action, CanReconnect: l.action == lkpb.LeaveRequest_RECONNECT,
	}}})
}

func encode(m proto.Message) []byte {
	data, _ := proto.Marshal(m) // all its texts are UTF-8
	return data
}

// leaveForResume reports false if another attempt may succeed.
func leaveForResume(err error) (_ leave, final bool) {
	switch status, _ := describe(err); {
	case errors.Is(err, errRoomDeleted):
		return leave{reason: lkpb.DisconnectReason_ROOM_DELETED}, true
	case errors.Is(err, room.ErrTokenRevoked):
		return leave{reason: lkpb.DisconnectReason_PARTICIPANT_REMOVED}, true
	case status < http.StatusInternalServerError, errors.Is(err, admit.ErrNoSession), errors.Is(err, room.ErrPeerNotFound), errors.Is(err, room.ErrPeerConnected):
		return leave{lkpb.DisconnectReason_STATE_MISMATCH, lkpb.LeaveRequest_RECONNECT}, true
	}
	return leave{lkpb.DisconnectReason_MIGRATION, lkpb.LeaveRequest_RESUME}, false
}

// causeForResume is for the log. A resume has the ticket of an expired token, however new its token is.
func causeForResume(err error) string {
	if errors.Is(err, admit.ErrNoSession) {
		return "the session that it resumes has ended"
	}
	return err.Error()
}

// leaveForClose translates the close reasons of the peer websocket, which are public and do not change.
func leaveForClose(code websocket.StatusCode, reason string) leave {
	switch {
	case code != websocket.StatusNormalClosure:
	case reason == closereason.Removed+": "+admit.OtherDevice:
		return leave{reason: lkpb.DisconnectReason_DUPLICATE_IDENTITY}
	case closereason.Of(reason) == closereason.Removed, reason == closereason.KeyRevoked:
		return leave{reason: lkpb.DisconnectReason_PARTICIPANT_REMOVED}
	case reason == closereason.RoomStopped:
		return leave{reason: lkpb.DisconnectReason_ROOM_DELETED}
	}
	return leave{lkpb.DisconnectReason_STATE_MISMATCH, lkpb.LeaveRequest_RECONNECT}
}
