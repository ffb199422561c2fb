package livekit

import (
	"cmp"
	"encoding/json"

	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// The attributes of a room that LiveKit's API sets.
const (
	// RoomAttribute is the JSON of an lkpb.Room with what never changes: sid, name, creation time and limits.
	RoomAttribute = roomattr.Description
	// MetadataAttribute is the room's metadata text.
	MetadataAttribute = "livekit.metadata"
)

// MaxRoomMetadata bounds the metadata of a room and of a dispatch, in bytes, as LiveKit does.
const MaxRoomMetadata = 512 << 10

// Room describes any room, without its counts of participants.
func Room(id string, attributes map[string]string) *lkpb.Room {
	r := &lkpb.Room{}
	_ = json.Unmarshal([]byte(attributes[RoomAttribute]), r) // a room that REST has created has none
	r.Sid, r.Name, r.Metadata = cmp.Or(r.Sid, "RM_"+digest(id)), cmp.Or(r.Name, project.Local(id)), attributes[MetadataAttribute]
	return r
}
