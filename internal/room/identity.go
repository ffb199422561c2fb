package room

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/rules/alwaysheard"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
	"github.com/fjord-media/fjord/sfu/signal"
)

type (
	// Identity is what the backend says about a peer. Its client cannot change it.
	Identity = signal.Identity
	// Attributes is the text of a JSON object, or empty.
	Attributes = signal.Attributes
)

// Limits of an Identity in bytes. Every participant receives that of every other.
const (
	MaxIdentity   = 256
	MaxAttributes = 4 << 10 // as compact JSON
)

// Errors about identities.
var (
	ErrIdentityTaken = roomerr.New("identity_taken", 409, "identity_taken", "another peer of the room has this identity")
	// ErrTokenRevoked refuses a join token that is older than its peer's removal.
	ErrTokenRevoked = roomerr.New("token_revoked", 0, "peer_not_found", "the token was issued before the peer was removed or changed")
	// ErrNoIdentities says that the room's node runs Fishjam, which has no identities.
	ErrNoIdentities = roomerr.New("no_identities", 501, "identities_not_supported", "the room's node does not support identities")
)

// ReadIdentity reads the fields identity and attributes of a request; either may be nil. Its error
// is an *InputError or ErrTooLarge.
func ReadIdentity(subject, attributes any) (id Identity, err error) {
	if id.Subject, err = ReadSubject("identity", subject); err != nil {
		return id, err
	}
	object, ok := jsonvalue.Object(attributes)
	if !ok {
		return id, Invalid("attributes", "an object", attributes)
	}
	if mark := object[alwaysheard.Attribute]; !alwaysheard.Valid(mark) {
		return id, Invalid(alwaysheard.Attribute, "true, false, or a list of track ids and sources", mark)
	}
	id.Attributes, err = mergeAttributes("", object)
	return id, err
}

// ReadSubject also takes an integer, which is what many databases use as a user's ID. Its errors name the field.
func ReadSubject(field string, given any) (string, error) {
	subject, ok := given.(string)
	if number, isNumber := given.(json.Number); isNumber {
		subject, ok = string(number), !strings.ContainsAny(string(number), ".eE")
	}
	if given != nil && (!ok || strings.TrimSpace(subject) == "" || !utf8.ValidString(subject) || strings.ContainsFunc(subject, unicode.IsControl)) {
		return "", Invalid(field, "a non-empty string without control characters", given)
	}
	return subject, AtMost(field, len(subject), MaxIdentity)
}

// mergeAttributes sets the changes, and deletes those whose value is nil.
func mergeAttributes(a Attributes, changes map[string]any) (Attributes, error) {
	object := a.Map()
	maps.Copy(object, changes)
	if maps.DeleteFunc(object, func(_ string, v any) bool { return v == nil }); len(object) == 0 {
		return "", nil
	}
	text, err := jsonvalue.Encode(object)
	if err != nil {
		return "", fmt.Errorf("attributes: %w", err)
	}
	return Attributes(text), AtMost("attributes", len(text), MaxAttributes)
}

// SetIdentity is the Action that changes the identity of a peer, and merges its attributes.
// ErrIdentityTaken, ErrTooLarge.
type SetIdentity struct {
	Peer       string
	Subject    string         // "": it stays
	Attributes map[string]any // a nil value deletes the attribute
}

// ReadIdentityChange is ReadIdentity for a SetIdentity.
func ReadIdentityChange(peer string, subject, attributes any) (SetIdentity, error) {
	id, err := ReadIdentity(subject, attributes)
	object, _ := attributes.(map[string]any)
	return SetIdentity{Peer: peer, Subject: id.Subject, Attributes: object}, err
}

// Update returns an identity after the action.
func (a SetIdentity) Update(id Identity) (_ Identity, err error) {
	if a.Subject != "" {
		id.Subject = a.Subject
	}
	id.Attributes, err = mergeAttributes(id.Attributes, a.Attributes)
	return id, err
}

// Update returns the identity of an existing peer that is added again.
func (c PeerConfig) Update(id Identity) Identity {
	if c.Entry.Overrides { // the attributes that the backend has set stay, if there is room
		changes := map[string]any{roomattr.AuxiliaryMark: nil}
		maps.Copy(changes, c.Identity.Attributes.Map())
		if merged, err := mergeAttributes(id.Attributes, changes); err == nil {
			c.Identity.Attributes = merged
		}
	}
	if c.Identity.Attributes != "" {
		id.Attributes = c.Identity.Attributes
	}
	return id
}
