package egress

import (
	"testing"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestConfigurationOfARoomRecordsNoLaterRoom(t *testing.T) {
	req := decoded(t, &lkpb.CreateRoomRequest{}, `{"name":"talk","egress":{"room":{"file":{}},"participant":{"fileOutputs":[{}]}}}`)
	for sid, isPresent := range map[string]bool{livekit.Room("talk", nil).Sid: true, "RM_earlier": false} {
		l := newAPILab(t)
		err := API{Tracker: l.tracker, Rooms: rooms.Rooms{Service: onlyRoom{l}}}.StartWithRoom(t.Context(), "", sid, req)
		stored := l.tracker.policies.records.Local(sharedrecord.Selection{})
		if (len(l.running) > 0) != isPresent || (len(stored) > 0) != isPresent {
			t.Errorf("the creation of %s starts %v, and stores %d policies: %v", sid, l.running, len(stored), err)
		}

		l = newAPILab(t)
		e := enforcer{Tracker: l.tracker, rooms: onlyRoom{l}}
		e.start(t.Context(), policy{SID: sid, Room: "talk"}, wanted{"ana", requestForParticipant(req, "ana")})
		if (len(l.running) > 0) != isPresent {
			t.Errorf("the policy of %s starts %v", sid, l.running)
		}
	}
}
