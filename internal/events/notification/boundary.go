package notification

import (
	"bytes"
	"encoding/json"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	pb "github.com/fjord-media/fjord/proto"
)

// Boundary says whether an event begins or ends a room.
type Boundary int

// The boundaries. Other events have zero.
const (
	RoomBegins  Boundary = iota + 1
	RoomResumes          // after a restart
	RoomEnds
	RoomCrashes // a persistent room may resume
)

// BoundaryOf classifies a record.
func BoundaryOf(r eventlog.Record) Boundary {
	if r.Class != eventlog.Essential {
		return 0
	}
	b := BoundaryOfBody(r.Message)
	var d detail
	if b == RoomBegins && len(r.Detail) > 0 && json.Unmarshal(r.Detail, &d) == nil && d.Restored {
		return RoomResumes
	}
	return b
}

// BoundaryOfBody classifies a webhook in any format. A body does not reveal RoomResumes.
func BoundaryOfBody(body []byte) Boundary {
	if bytes.HasPrefix(body, []byte("{")) {
		switch TypeOf(body) {
		case "room_created", "room_started":
			return RoomBegins
		case "room_deleted", "room_finished":
			return RoomEnds
		case "room_crashed":
			return RoomCrashes
		}
		return 0
	}
	m := &pb.ServerMessage{}
	_ = proto.Unmarshal(body, m) // a damaged message has no content
	switch m.GetContent().(type) {
	case *pb.ServerMessage_RoomCreated_:
		return RoomBegins
	case *pb.ServerMessage_RoomDeleted_:
		return RoomEnds
	case *pb.ServerMessage_RoomCrashed_:
		return RoomCrashes
	}
	return 0
}
