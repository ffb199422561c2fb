package ingress

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// A key has keyPrefix, the id without idPrefix, and a secret.
const (
	keyPrefix, idPrefix = "fjin", "IN_"
	idSize, secretSize  = 12, 26
	// retention is how long an ingress shows its last stream.
	retention = 24 * time.Hour
)

// IsKey reports whether a text has the form of an ingress's key.
func IsKey(text string) bool {
	return len(text) == len(keyPrefix)+idSize+secretSize && strings.HasPrefix(text, keyPrefix)
}

func newKey() string { return keyPrefix + rand.Text()[:idSize] + rand.Text()[:secretSize] }

func idOf(key string) string { return idPrefix + key[len(keyPrefix):][:idSize] }

// definition is an ingress, in the format ingress-2. It never changes.
type definition struct {
	ID       string            `json:"id"`
	Key      string            `json:"key"`
	Input    lkpb.IngressInput `json:"input"`
	URL      string            `json:"url"`
	Name     string            `json:"name,omitempty"`
	Room     string            `json:"room"` // its name
	Identity string            `json:"identity"`
	Project  project.ID        `json:"project,omitzero"` // of the room; it is new in ingress-2

	ParticipantName string `json:"participantName,omitempty"`
	Metadata        string `json:"metadata,omitempty"`
}

func (d definition) roomID() room.ID { return room.IDOfName(d.Project, d.Room) }

// termInProject is that of every ingress with a project. A room's name can equal any term, so readers check what they find.
const termInProject = "in a project"

// Terms implements sharedrecord.Indexed.
func (d definition) Terms() []string {
	if d.Project == "" {
		return []string{d.Room}
	}
	return []string{string(d.roomID()), d.Project.Prefix(), termInProject}
}

// stream is the latest stream of an ingress, in the format ingress-1. It is a separate record, so that
// an encoder that reconnects does not rewrite the definition. Its times are in Unix nanoseconds.
type stream struct {
	Ingress string    `json:"id"`
	Node    nodes.Run `json:"node"`
	Room    room.ID   `json:"room"`
	RoomSID string    `json:"roomSid"`
	Peer    string    `json:"peer"`
	Started int64     `json:"started"`
	Ended   int64     `json:"ended,omitempty"`
	Error   string    `json:"error,omitempty"`
	// Problem is what viewers lack although the encoder publishes. Revision counts its changes.
	Problem  string `json:"problem,omitempty"`
	Revision int    `json:"revision,omitempty"`
}

// ID implements sharedrecord.Record.
func (s stream) ID() string { return s.Ingress }

// Group implements sharedrecord.Record.
func (s stream) Group() string { return string(s.Room) }

// Merged implements sharedrecord.Record.
func (s stream) Merged(other stream) stream {
	return slices.MaxFunc([]stream{s, other}, func(a, b stream) int {
		return cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.Ended, b.Ended), cmp.Compare(a.Revision, b.Revision))
	})
}

// Expired implements sharedrecord.Record.
func (s stream) Expired(now time.Time) bool {
	return s.Ended != 0 && now.Sub(time.Unix(0, s.Ended)) > retention
}

func (s stream) runs() bool { return s.Started != 0 && s.Ended == 0 }

func (d definition) describe(s stream) *lkpb.IngressInfo {
	state := &lkpb.IngressState{Error: cmp.Or(s.Error, s.Problem), RoomId: s.RoomSID, StartedAt: s.Started, EndedAt: s.Ended}
	if s.Peer == "" { // a refusal
		state.StartedAt = s.Ended
	}
	if s.runs() {
		state.Status = lkpb.IngressState_ENDPOINT_PUBLISHING
	} else if s.Error != "" {
		state.Status = lkpb.IngressState_ENDPOINT_ERROR
	}
	return &lkpb.IngressInfo{
		IngressId: d.ID, Name: d.Name, StreamKey: d.Key, Url: d.URL, InputType: d.Input, RoomName: d.Room, Reusable: true, State: state,
		ParticipantIdentity: d.Identity, ParticipantName: d.ParticipantName, ParticipantMetadata: d.Metadata,
	}
}
