package hooks

import (
	"bytes"
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// The events.
const (
	roomStarted       = "room_started"
	roomFinished      = "room_finished"
	participantJoined = "participant_joined"
	participantLeft   = "participant_left"
	connectionAborted = "participant_connection_aborted"
	trackPublished    = "track_published"
	trackUnpublished  = "track_unpublished"
)

// notice is a webhook that has no id and time yet.
type notice struct {
	*lkpb.WebhookEvent
	peer string // the participant's id in Fjord; empty for a component
}

// record has the body as its message, and the peer as its detail. Equal keys give equal ids.
func (n notice) record(id room.ID, url, key string, at time.Time) eventlog.Record {
	sum := sha256.Sum256([]byte(key))
	n.Id, n.CreatedAt = "EV_"+base32.StdEncoding.EncodeToString(sum[:15]), at.Unix()
	text, _ := protojson.Marshal(n.WebhookEvent) // its texts have come from JSON, so they are UTF-8
	var body bytes.Buffer
	_ = json.Compact(&body, text) // protojson varies its spaces, and eventlog.IsVerbatim reads the beginning
	r := eventlog.Record{Class: eventlog.Essential, At: at.UnixMilli(), ID: n.Id, Room: string(id), URL: url, Message: body.Bytes(), Detail: []byte(n.peer)}
	if n.Track != nil {
		r.Class = eventlog.Routine
	}
	return r
}

func reasonOf(reason room.Disconnect) lkpb.DisconnectReason {
	return livekit.DisconnectReason(string(reason))
}
