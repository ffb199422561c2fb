package livekit

import "github.com/fjord-media/fjord/internal/wire/livekit/lkpb"

// movedOut is spelled as in room.Disconnect.
const movedOut = "moved_out"

// DisconnectReason translates a room.Disconnect, for webhooks and for other participants. It also takes
// the name of one of LiveKit's reasons, with which the dialect has ended a session.
func DisconnectReason(reason string) lkpb.DisconnectReason {
	switch reason {
	case "left":
		return lkpb.DisconnectReason_CLIENT_INITIATED
	case movedOut:
		return lkpb.DisconnectReason_MIGRATION
	case "connection_lost":
		return lkpb.DisconnectReason_CONNECTION_TIMEOUT
	case "removed":
		return lkpb.DisconnectReason_PARTICIPANT_REMOVED
	case "replaced":
		return lkpb.DisconnectReason_DUPLICATE_IDENTITY
	case "room_ended":
		return lkpb.DisconnectReason_ROOM_DELETED
	case "crashed":
		return lkpb.DisconnectReason_STATE_MISMATCH
	case "node_lost":
		return lkpb.DisconnectReason_SERVER_SHUTDOWN
	}
	return lkpb.DisconnectReason(lkpb.DisconnectReason_value[reason])
}

// LeaveReason is the inverse of DisconnectReason, for the reason of a leave. A change of nodes ends
// no session, so MIGRATION is a move to another room.
func LeaveReason(reason lkpb.DisconnectReason) string {
	if reason == lkpb.DisconnectReason_MIGRATION {
		return movedOut
	}
	return reason.String()
}

// PassesOn reports whether others get the reason of a client's own leave. The rest count as CLIENT_INITIATED.
func PassesOn(r *lkpb.LeaveRequest) bool {
	switch r.GetReason() {
	case lkpb.DisconnectReason_USER_UNAVAILABLE, lkpb.DisconnectReason_USER_REJECTED, lkpb.DisconnectReason_AGENT_ERROR:
		return true
	default:
		return false
	}
}
