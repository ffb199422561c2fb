// Package hooks turns the events of rooms into LiveKit's webhooks, which are records of the event log.
package hooks

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"sync"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/webhook"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

const signatureLife = 5 * time.Minute

// Translator is a webhook.Translator. On every node it follows all events of a spanning room, so any
// node can describe a participant whose join another node has reported.
type Translator struct {
	Keys     []auth.Key // FJ_LIVEKIT_KEYS
	URL      string     // for rooms without a project; empty: it only signs those of their webhooks that this node adopts
	Projects webhook.Projects

	mu    sync.Mutex
	rooms map[room.ID]*roster
}

// Translate implements webhook.Translator.
func (t *Translator) Translate(e room.Event, in room.Room, send bool) (records []eventlog.Record) {
	id := e.Room()
	if t.URL == "" && project.Of(id) == "" { // a project can get its URL while the room lives
		return nil
	}

	url := t.Projects.TranslatedURL(id, t.URL)
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.rooms[id]
	switch e.(type) {
	case room.RoomCreated:
		if t.rooms == nil {
			t.rooms = map[room.ID]*roster{}
		}
		r = &roster{id: id, members: map[string]*member{}}
		t.rooms[id] = r
	case room.RoomDeleted, room.RoomCrashed:
		delete(t.rooms, id)
	}
	if r == nil {
		return nil
	}
	for _, n := range r.follow(e, in) {
		if send && url != "" {
			records = append(records, n.record(id, url, rand.Text(), time.Now()))
		}
	}
	return records
}

// Sign implements webhook.Translator.
func (t *Translator) Sign(id room.ID, key string, h http.Header, body []byte) error {
	keys, of := auth.Keys{Configured: t.Keys, Projects: t.Projects.Registry()}, project.Of(id)
	signer := project.Caller{Key: keys.WebhookSigner(of, key), Project: of}
	if signer.Key == "" {
		return webhook.ErrNoKey
	}

	sum := sha256.Sum256(body)
	claims := auth.Claims{SHA256: base64.StdEncoding.EncodeToString(sum[:]), Caller: signer}
	token, err := keys.Sign(claims, signatureLife)
	h.Set("Authorization", token)
	h.Set("Content-Type", "application/webhook+json")
	return err
}
