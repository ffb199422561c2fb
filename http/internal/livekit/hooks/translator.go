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
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

const signatureLife = 5 * time.Minute

// Translator is a webhook.Translator. On every node it follows all events of a spanning room, so any
// node can describe a participant whose join another node has reported.
type Translator struct {
	Keys auth.Keys
	URL  string // empty: it only signs the webhooks that this node adopts

	mu    sync.Mutex
	rooms map[room.ID]*roster
}

// Translate implements webhook.Translator.
func (t *Translator) Translate(e room.Event, in room.Room, send bool) (records []eventlog.Record) {
	if t.URL == "" {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	id := e.Room()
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
		if send {
			records = append(records, n.record(id, t.URL, rand.Text(), time.Now()))
		}
	}
	return records
}

// Sign implements webhook.Translator.
func (t *Translator) Sign(h http.Header, body []byte) error { return t.SignWith("", h, body) }

// SignWith is Sign with the key of a name.
func (t *Translator) SignWith(key string, h http.Header, body []byte) error {
	sum := sha256.Sum256(body)
	claims := auth.Claims{SHA256: base64.StdEncoding.EncodeToString(sum[:])}
	claims.Issuer = key
	token, err := t.Keys.Sign(claims, signatureLife)
	h.Set("Authorization", token)
	h.Set("Content-Type", "application/webhook+json")
	return err
}
