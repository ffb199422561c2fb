package room

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// The rules of this file and of componentoptions.go apply to every request, whether it arrives over
// REST or over Erlang distribution. Values are decoded JSON, and fields have their REST names.

// InputFault is the way in which a field of a request is invalid.
type InputFault int

// The faults.
const (
	FieldInvalid InputFault = iota // its value is not allowed
	FieldMissing                   // it is required
	FieldUnknown                   // its name is not allowed
)

// InputError describes an invalid field of a request.
type InputError struct {
	Fault    InputFault
	Field    string
	Expected string // the allowed values; with FieldUnknown, the allowed names
	Got      any    // may be a secret, so Error omits it
}

func (e *InputError) Error() string {
	switch e.Fault {
	case FieldMissing:
		return fmt.Sprintf("'%s' is required", e.Field)
	case FieldUnknown:
		return fmt.Sprintf("unknown field %.64q, expected one of: %s", e.Field, e.Expected)
	}
	return fmt.Sprintf("'%s' must be %s", e.Field, e.Expected)
}

// Invalid is the error of a field whose value is not allowed.
func Invalid(field, expected string, got any) error {
	return &InputError{Field: field, Expected: expected, Got: got}
}

// Valid reports whether an id has only letters, digits, hyphens and underscores, and at least one.
// Unlike Fishjam's check, it refuses a trailing newline.
func (id ID) Valid() bool {
	for i := range len(id) {
		switch c := id[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '-', c == '_':
		default:
			return false
		}
	}
	return id != ""
}

// webhookPattern requires a scheme and "//". Fishjam also requires a path.
var webhookPattern = regexp.MustCompile(`\A[a-zA-Z][a-zA-Z0-9+.-]*://.`)

// Validate returns an *InputError for the first invalid field. CheckLimits checks the sizes.
func (c Config) Validate() error {
	switch {
	case c.RoomID != "" && !c.RoomID.Valid():
		return Invalid("roomId", "a string of letters, digits, hyphens and underscores", c.RoomID)
	case c.MaxPeers != nil && *c.MaxPeers < 0:
		return Invalid("maxPeers", "an integer, 0 or more", *c.MaxPeers)
	case c.VideoCodec != nil && *c.VideoCodec != "h264" && *c.VideoCodec != "vp8":
		return Invalid("videoCodec", "h264 or vp8", *c.VideoCodec)
	case c.WebhookURL != nil && (!webhookPattern.MatchString(*c.WebhookURL) || !utf8.ValidString(*c.WebhookURL)):
		return Invalid("webhookUrl", "a URL with a scheme", *c.WebhookURL)
	case c.PeerlessPurgeTimeout != nil && *c.PeerlessPurgeTimeout <= 0:
		return Invalid("peerlessPurgeTimeout", "a positive integer", *c.PeerlessPurgeTimeout)
	case c.PeerDisconnectedTimeout != nil && *c.PeerDisconnectedTimeout <= 0:
		return Invalid("peerDisconnectedTimeout", "a positive integer", *c.PeerDisconnectedTimeout)
	case c.Meeting.JoinMutedAbove < 0:
		return Invalid(admit.JoinMutedAbove, "an integer, 0 or more", c.Meeting.JoinMutedAbove)
	}
	return nil
}

// ReadBoolean also accepts "true" and "false" as strings, as Fishjam does.
func ReadBoolean(v any) (value, ok bool) {
	switch v {
	case true, "true":
		return true, true
	case false, "false":
		return false, true
	}
	return false, false
}

// ReadPeerOptions reads the options that Fishjam's peers have. It ignores other fields, and its
// error is an *InputError.
func ReadPeerOptions(options any) (PeerConfig, error) {
	cfg := PeerConfig{Type: PeerWebRTC, EnableSimulcast: true}
	fields, ok := options.(map[string]any)
	if !ok {
		return cfg, Invalid("options", "an object", options)
	}
	if simulcast, given := fields["enableSimulcast"]; given {
		if cfg.EnableSimulcast, ok = ReadBoolean(simulcast); !ok {
			return cfg, Invalid("enableSimulcast", "true or false", simulcast)
		}
	}
	return cfg, nil
}

// ReadPermissions reads an object of permissions, or nil. It refuses unknown names, because a typo
// must not leave something allowed. Its error is an *InputError.
func ReadPermissions(given any) (Permissions, error) {
	values, ok := jsonvalue.Object(given)
	if !ok {
		return Permissions{}, Invalid("permissions", "an object", given)
	}
	var permissions Permissions
	fields := permissions.ByName()
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if fields[name] == nil {
			return Permissions{}, &InputError{Fault: FieldUnknown, Field: name, Expected: strings.Join(slices.Sorted(maps.Keys(fields)), ", ")}
		}
		if values[name] == nil {
			continue
		}
		value, ok := ReadBoolean(values[name])
		if !ok {
			return Permissions{}, Invalid(name, "true or false", values[name])
		}
		*fields[name] = &value
	}
	return permissions, nil
}

// ReadRemovalReason reads the reason of a peer's removal, or nil. Its error is an *InputError.
func ReadRemovalReason(given any) (string, error) {
	reason, ok := given.(string)
	if reason = strings.TrimSpace(reason); given != nil && !ok || len(reason) > MaxRemovalReason {
		return "", Invalid("reason", fmt.Sprintf("a text of at most %d bytes", MaxRemovalReason), given)
	}
	return reason, nil
}
