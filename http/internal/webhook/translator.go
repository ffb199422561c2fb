package webhook

import (
	"errors"
	"net/http"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

// ErrNoKey says that a Translator cannot sign for a room.
var ErrNoKey = errors.New("this node has no key for the webhook's format")

// Translator makes webhooks in the format of another product. They share the log and the queues.
type Translator interface {
	// Translate takes each event of a room in order, and with send returns verbatim records for it. in
	// has the room's attributes and the types of its components, or is zero. It must not block.
	Translate(e room.Event, in room.Room, send bool) []eventlog.Record
	// Sign sets the headers of one attempt, with a key of the room's project if it has one. Without a name, or
	// for an unknown one, it takes the usual key. ErrNoKey.
	Sign(id room.ID, key string, h http.Header, body []byte) error
}

// PrepareTranslated is Prepare for the webhooks of the Translator.
func (w *Sender) PrepareTranslated(e room.Event, in room.Room, send bool) (hooks []room.Webhook) {
	if w.Translator == nil {
		return nil
	}
	for _, r := range w.Translator.Translate(e, in, send) {
		for _, r := range w.perReceiver(r) {
			hook, _ := w.prepared(w.Log.Append(r)) // it needs no encoding
			hooks = append(hooks, hook)
		}
	}
	return hooks
}
