package mixed

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

// roomService calls a method about ben at every node.
func (l *grantsLab) roomService(method, token string, want int) {
	l.t.Helper()
	body := `{"room":"r"}`
	switch {
	case strings.HasSuffix(method, "Participant"):
		body = `{"room":"r","identity":"ben"}`
	case strings.HasSuffix(method, "ListRooms"):
		body = `{}`
	}

	for _, n := range l.Nodes {
		status, text := l.fetch(n, "/twirp/livekit."+method, token, body)
		if status != want {
			l.t.Errorf("%s at %s: %d %s, want %d", method, n.Name, status, text, want)
		}
	}
}

func TestRemovedModeratorLosesTheServerAPI(t *testing.T) {
	inGrantsLabs(t, func(_ *testing.T, l *grantsLab) {
		const grants = `,"roomAdmin":true,"roomCreate":true`
		moderator, other, backend := l.token("ana", grants), l.token("ben", grants), l.token("", grants)
		l.join(moderator)
		l.join(other)
		l.roomService("RoomService/ListParticipants", moderator, http.StatusOK)

		l.call("RemoveParticipant", "")
		time.Sleep(time.Second)
		for _, method := range []string{"RoomService/ListParticipants", "RoomService/RemoveParticipant", "RoomService/DeleteRoom", "AgentDispatchService/ListDispatch"} {
			l.roomService(method, moderator, http.StatusUnauthorized)
		}

		for _, valid := range []string{other, backend, l.token("ana", grants)} {
			l.roomService("RoomService/GetParticipant", valid, http.StatusOK)
		}
	})
}

func TestModeratorOfADeletedRoomDoesNotControlItsSuccessor(t *testing.T) {
	inGrantsLabs(t, func(_ *testing.T, l *grantsLab) {
		const grants = `,"roomAdmin":true,"roomList":true`
		moderator, backend := l.token("ana", grants), l.token("", grants)
		l.join(moderator)

		l.rest(http.MethodDelete, "", "")
		time.Sleep(2 * time.Second)
		l.join(l.token("ben", ""))

		l.roomService("RoomService/GetParticipant", moderator, http.StatusUnauthorized)
		l.roomService("RoomService/ListRooms", moderator, http.StatusOK)
		l.roomService("RoomService/GetParticipant", backend, http.StatusOK)
	})
}
