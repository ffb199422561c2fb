package hooks

import (
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/http/internal/webhook"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// OfEgress is the webhook for an egress's status. Its id depends only on the egress, the status and the URL,
// and on revision, which is 0 for the first webhook of a status.
func OfEgress(id room.ID, event string, info *lkpb.EgressInfo, revision int64, to string, at time.Time) eventlog.Record {
	n := notice{WebhookEvent: &lkpb.WebhookEvent{Event: event, EgressInfo: info}}
	key := info.EgressId + info.Status.String() + to
	if revision != 0 {
		key += " " + strconv.FormatInt(revision, 10)
	}
	return n.record(id, to, key, at)
}

// OwnURL marks a URL that a request has named, with the name of the key that signs for it.
func OwnURL(to, key string) string {
	to, _, _ = strings.Cut(to, "#")
	return to + "#" + webhook.OwnFragment + url.PathEscape(key)
}
