package rtc

import (
	"errors"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// The empty name has an id too, which a room of the REST API may have.
func TestRemovalRevokesOnlyTokensThatNameTheRoom(t *testing.T) {
	for name, want := range map[string]error{"r": room.ErrTokenRevoked, "": nil} {
		claims := mustJoinOf(t, tokenOf("ana", `,"roomList":true`, `,"iat":2000`)).claims
		claims.Video.Room = name

		a := admissionOf(room.Peer{})
		a.Deletions.Add(admit.SubjectKey(string(room.IDOfName("", name)), "ana"), 2_000_999)

		left, err := a.LimitRights(claims)
		if !errors.Is(err, want) || err == nil && !left.Video.RoomList {
			t.Errorf("room %q: %+v, %v, want %v", name, left.Video, err, want)
		}
	}
}
