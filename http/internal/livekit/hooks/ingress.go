package hooks

import (
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// OfIngress is the webhook for the start or the end of a stream. Its id is the same on every node.
func OfIngress(id room.ID, event string, info *lkpb.IngressInfo, to string, at time.Time) eventlog.Record {
	n := notice{WebhookEvent: &lkpb.WebhookEvent{Event: event, IngressInfo: info}}
	return n.record(id, to, fmt.Sprint(info.IngressId, event, info.State.StartedAt), at)
}
