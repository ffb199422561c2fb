package room

import (
	"fmt"
	"strings"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
)

// Limits of what a client may store in a room.
const (
	// MaxID is the length of a room id in bytes. Streams and recordings use it as a directory name.
	MaxID = 255
	// MaxWebhookURL is the length of Config.WebhookURL in bytes.
	MaxWebhookURL = 8 << 10
	// MaxComponents is how many components a room has at once.
	MaxComponents = 256
	// MaxOrigins is how many origins a component subscribes to in all. Each has at most MaxID bytes.
	MaxOrigins = 65536
	// MaxInvitationSeconds is how long an invitation may be valid.
	MaxInvitationSeconds = 30 * 24 * 60 * 60

	// MaxRequestBytes is the size of a request's body.
	MaxRequestBytes = 8_000_000
	// MaxRequestValues is how many JSON values a request has.
	MaxRequestValues = 10_000
	// MaxRequestDepth is how deeply those are nested.
	MaxRequestDepth = 100

	maxOptions  = 64 << 10  // bytes
	maxMetadata = 256 << 10 // bytes; the same as a client may send
)

// ErrTooLarge says that an input is beyond its limit. The error that wraps it names both.
var ErrTooLarge = roomerr.New("input_too_large", 400, "", "input too large")

// AtMost returns ErrTooLarge for a size in bytes that exceeds its limit.
func AtMost(what string, size, limit int) error {
	if size > limit {
		return reason.Errorf(ErrTooLarge, "%s may have at most %d bytes, got %d", what, limit, size)
	}
	return nil
}

// CheckLimits returns ErrTooLarge if the id, the webhook URL or the attributes are too long.
func (c Config) CheckLimits() error {
	if err := (SetAttributes{Changes: roomattr.Decode(c.Attributes)}).Check(nil); err != nil {
		return err
	}
	if err := AtMost("roomId", len(c.RoomID), MaxID); err != nil || c.WebhookURL == nil {
		return err
	}
	return AtMost("webhookUrl", len(*c.WebhookURL), MaxWebhookURL)
}

// CheckLimits returns ErrTooLarge if the metadata are too large.
func (c PeerConfig) CheckLimits() error { return AtMost("metadata", sizeOf(c.Metadata), maxMetadata) }

// CheckLimits returns ErrTooLarge if the options are too large.
func (c ComponentConfig) CheckLimits() error { return AtMost("options", sizeOf(c.Options), maxOptions) }

// CheckOrigins returns ErrTooLarge if an origin of Subscribe is too long.
func CheckOrigins(origins []string) error {
	for _, id := range origins {
		if err := AtMost("an origin", len(id), MaxID); err != nil {
			return err
		}
	}
	return nil
}

// sizeOf estimates the length of a decoded JSON value as text.
func sizeOf(v any) (size int) {
	switch v := v.(type) {
	case string:
		size = len(v)
	case fmt.Stringer: // json.Number
		size = len(v.String())
	case []any:
		for _, e := range v {
			size += sizeOf(e)
		}
	case map[string]any:
		for name, e := range v {
			size += len(name) + sizeOf(e)
		}
	}
	return size + 2
}

// NamesDirectory reports whether the id is a valid name of one directory. Ids from Erlang calls
// may have any bytes.
func NamesDirectory(id ID) bool {
	return len(id) <= MaxID && id != "." && id != ".." && !strings.ContainsAny(string(id), "/\x00")
}

// MaxRemovalReason is how many bytes of a removal's reason fit into a websocket's close
// frame, behind the text that clients know.
const MaxRemovalReason = 123 - len("Peer removed: ")
