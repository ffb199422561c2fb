package rtc

import (
	"errors"
	"fmt"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/internal/room"
)

// LimitRights returns the claims that still count in the server API. A participant's token that is outdated for
// joining must not control the room either. A backend's token has no identity, and is never outdated.
func (a Admission) LimitRights(c auth.Claims) (auth.Claims, error) {
	j := &join{claims: c, room: c.RoomID(c.Video.Room)}
	if c.Subject == "" || c.Video.Room == "" || j.readPeer() != nil { // it cannot have joined
		return c, nil
	}

	if a.Deletions.Refuses(j.token()) {
		return auth.Claims{Caller: c.Caller}, fmt.Errorf("%w: sign a new token for this identity", room.ErrTokenRevoked)
	}

	// The bearer may have deleted the room itself, so it keeps the grants that cover all rooms.
	if c.Video.RoomJoin && errors.Is(a.checkRevocations(j), errRoomDeleted) {
		c.Video.RoomAdmin = false
	}
	return c, nil
}
