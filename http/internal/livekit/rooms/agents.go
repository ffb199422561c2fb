package rooms

import (
	"fmt"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// RecreatedAttribute marks a room that a reconnecting client has created. Its agents may reconnect too.
const RecreatedAttribute = "livekit.recreated"

// MaxAgents bounds the dispatches of a room.
const MaxAgents = 64

// MaxAgentBytes bounds their JSON. The rest of a room's attributes is for its metadata and the records of jobs.
const MaxAgentBytes = roomattr.MaxBytes - 2*livekit.MaxRoomMetadata

// CheckAgents returns a *room.InputError for agents that no room can have.
func CheckAgents(agents ...*lkpb.RoomAgentDispatch) error {
	if len(agents) > MaxAgents {
		return &room.InputError{Field: "agents", Expected: fmt.Sprintf("a list of at most %d", MaxAgents)}
	}
	for _, a := range agents {
		if len(a.GetDeployment()) > livekit.MaxName {
			return &room.InputError{Field: "deployment", Expected: fmt.Sprintf("at most %d bytes", livekit.MaxName)}
		}
		if err := CheckMetadata(a.GetMetadata()); err != nil {
			return err
		}
		if _, err := (livekit.Profile{}).With(a.GetAgentName(), "", a.GetAttributes()); err != nil {
			return &room.InputError{Field: "agent", Expected: fmt.Sprintf("smaller (%v)", err)}
		}
	}
	if len(encode(agents)) > MaxAgentBytes {
		return &room.InputError{Field: "agents", Expected: fmt.Sprintf("at most %d bytes of JSON", MaxAgentBytes)}
	}
	return nil
}
