package auth

import (
	"errors"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// ErrReadOnly refuses a participant or a worker.
var ErrReadOnly = errors.New("permissions denied: the token's key is read-only")

// Backend implements twirp.Claims.
func (c Claims) Backend() project.Caller { return c.Caller }

// HasAPIGrant reports whether any method of the server API would take the token.
func (c Claims) HasAPIGrant() bool {
	g := c.Video
	return g.RoomCreate || g.RoomList || g.RoomAdmin || g.RoomRecord || g.IngressAdmin || c.SIP != SIPGrant{}
}

// RoomID is the id of the room that the token's bearer means by a name.
func (c Claims) RoomID(name string) room.ID {
	if c.Caller.SeesAll && project.Of(name) != "" {
		return room.Resolve(name)
	}
	return room.IDOfName(c.Caller.Project, name)
}

// RoomName is the name by which the bearer knows a room. Projects may use equal names, so a key for the whole
// server gets the ids of their rooms.
func (c Claims) RoomName(id room.ID, name string) string {
	if c.Caller.SeesAll && project.Of(id) != "" {
		return string(id)
	}
	return name
}
