package rooms

import (
	"fmt"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// RecreatedAttribute marks a room that a reconnecting client has created. Its agents may reconnect too.
const RecreatedAttribute = "livekit.recreated"

// MaxAgents bounds the dispatches of a room.
const MaxAgents = 64

// CheckAgents returns a *room.InputError for agents that no room can have.
func CheckAgents(agents ...*lkpb.RoomAgentDispatch) error {
	if len(agents) > MaxAgents {
		return &room.InputError{Field: "agents", Expected: fmt.Sprintf("a list of at most %d", MaxAgents)}
	}
	for _, a := range agents {
		if len(a.GetDeployment()) > livekit.MaxName {
			return &room.InputError{Field: "deployment", Expected: fmt.Sprintf("at most %d bytes", livekit.MaxName)}
		}
		if _, err := (livekit.Profile{}).With(a.GetAgentName(), a.GetMetadata(), a.GetAttributes()); err != nil {
			return &room.InputError{Field: "agent", Expected: fmt.Sprintf("smaller (%v)", err)}
		}
	}
	return nil
}
