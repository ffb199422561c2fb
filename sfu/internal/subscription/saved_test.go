package subscription

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/saved"
)

// The fixed policy is missing, because its clients cannot move.
func TestMoveForgetsNoField(t *testing.T) {
	saved.Check[table, State](t, saved.As{"slots": "Slots", "used": "UsedSSRCs", "cost": "Cost"}, saved.Transient{
		"the new session supplies them": "Config applied",
	})
	saved.Check[offerCost, State](t, saved.As{"audio": "Cost", "video": "Cost", "own": "Cost", "ownLines": "Cost"}, saved.Transient{
		"Restoration.Offered supplies it": "known",
	})
	saved.Check[slot, slotState](t, saved.As{
		"kind": "Kind", "phase": "Idle Leaving Track", "track": "Owner Track", "target": "RID Height", "paused": "Paused", "counted": "Counted",
		"spare": "Spare", "mid": "Mid", "msid": "Stream", "ssrc": "SSRC", "rtx": "RTX", "mapped": "Mapped", "sending": "Sending",
		"format":      "Codec ClockRate PayloadType RTXType REDType TransportID DescriptorID NACK",
		"unsupported": "Unsupported", "declined": "Declined", "stream": "Sent", "ended": "Sent", "inherited": "Sent",
	}, saved.Transient{
		"they only smooth a change of tracks that is under way": "switched emptiedAt",
	})
	saved.Check[perTrack, State](t, saved.As{"table": "Slots"}, saved.Transient{
		"the new node admits the room's tracks again": "waiting leftOut watching",
	})
	saved.Check[pool, State](t, saved.As{
		"table": "Slots", "size": "Pool.Size", "formats": "Pool.Formats", "shown": "Pool.Shown", "ready": "Pool.Ready",
	}, saved.Transient{
		"they belong to this node":                    "catalog waking since",
		"it is empty between two calls":               "changes",
		"the new node reports such a track once more": "undecodable",
	})
}
