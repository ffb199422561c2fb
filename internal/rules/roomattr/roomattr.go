// Package roomattr has the rules for the attributes of a room, which local and spanning rooms share.
package roomattr

import (
	"encoding/json"
	"maps"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/sfu/signal"
)

// The attributes that a room itself reads. They are not options, because released nodes drop unknown
// options from the records that they pass on.
const (
	// DepartureTimeout is in seconds. It replaces the peerless timeout once the room has Occupied.
	DepartureTimeout = "fjord.departureTimeout"
	// DefaultDeparture and DefaultPeerless repeat a timeout that the room's creation has not named.
	DefaultDeparture = "fjord.defaultDepartureTimeout"
	DefaultPeerless  = "fjord.defaultPeerlessTimeout"
	// Occupied is set by a room with a DepartureTimeout when the first peer connects that is not auxiliary.
	Occupied = "fjord.occupied"
	// Auxiliary is "name=value". Peers with that verified attribute neither keep the room alive nor count
	// towards its limit of peers.
	Auxiliary = "fjord.auxiliary"
	// Implicit marks a room of a cluster that a join token or LiveKit's API has created because it found none.
	// Such a request would not have changed an existing room, so the options yield to those of an older one.
	Implicit = "fjord.implicit"
)

// Description is the attribute whose JSON object has the name that a room's user gave it.
const Description = "livekit.room"

// Name is the name that a room's user gave it. It is empty if that is the room's id.
func Name(id string, attributes map[string]string) string {
	var description struct{ Name string }
	text := attributes[Description]
	if text == "" || json.Unmarshal([]byte(text), &description) != nil || description.Name == id {
		return ""
	}
	return description.Name
}

// AuxiliaryMark is a verified attribute. In a room with any Auxiliary, a peer for which it is true is
// auxiliary too. A token that overrides others (admit.Entry.Overrides) sets or clears it.
const AuxiliaryMark = "fjordAuxiliary"

// MaxBytes bounds the sum of all names and values.
const MaxBytes = 3 << 20

// Size is what MaxBytes bounds.
func Size(attributes map[string]string) (size int) {
	for name, value := range attributes {
		size += len(name) + len(value)
	}
	return size
}

// Apply returns a copy with the changes, or nil if nothing is left. An empty value deletes.
func Apply(attributes, changes map[string]string) map[string]string {
	result := map[string]string{}
	maps.Copy(result, attributes)
	maps.Copy(result, changes)
	if maps.DeleteFunc(result, func(_, value string) bool { return value == "" }); len(result) == 0 {
		return nil
	}
	return result
}

// Changes returns what Apply needs to turn one set of attributes into another. It is never nil.
func Changes(from, to map[string]string) map[string]string {
	changes := map[string]string{}
	for _, attributes := range []map[string]string{from, to} {
		for name := range attributes {
			if from[name] != to[name] {
				changes[name] = to[name]
			}
		}
	}
	return changes
}

// Encode is the form in which attributes are comparable, and cross between nodes.
func Encode(attributes map[string]string) signal.Attributes {
	if len(attributes) == 0 {
		return ""
	}
	text, _ := json.Marshal(attributes) // only strings
	return signal.Attributes(text)
}

// Decode is the inverse of Encode. Other text gives nil.
func Decode(text signal.Attributes) (attributes map[string]string) {
	if text == "" || json.Unmarshal([]byte(text), &attributes) != nil {
		return nil
	}
	return attributes
}

// IsAuxiliary reports whether a peer matches the room's attribute Auxiliary.
func IsAuxiliary(attributes map[string]string, peer signal.Identity) bool {
	return Matches(attributes[Auxiliary], peer)
}

// Matches is IsAuxiliary for a value of Auxiliary.
func Matches(auxiliary string, peer signal.Identity) bool {
	name, value, set := strings.Cut(auxiliary, "=")
	// The search spares decoding the attributes of most peers.
	return set && (strings.Contains(string(peer.Attributes), value) && peer.Attributes.Map()[name] == value || Marked(peer))
}

// Marked reports whether a peer has the AuxiliaryMark.
func Marked(peer signal.Identity) bool {
	return strings.Contains(string(peer.Attributes), AuxiliaryMark) && peer.Attributes.Map()[AuxiliaryMark] == true
}

// RestartsTimeout reports whether a peer that comes or goes starts the room's peerless timeout again.
// cleanup is the removal of a peer that was not connected, which must not extend a DepartureTimeout.
func RestartsTimeout(attributes map[string]string, peer signal.Identity, cleanup bool) bool {
	return !IsAuxiliary(attributes, peer) && (!cleanup || attributes[DepartureTimeout] == "")
}

// OnConnect returns the changes that follow from a connected peer, or nil.
func OnConnect(attributes map[string]string, peer signal.Identity) map[string]string {
	if attributes[DepartureTimeout] == "" || attributes[Occupied] != "" || IsAuxiliary(attributes, peer) {
		return nil
	}
	return map[string]string{Occupied: "true"}
}

// PeerlessTimeout is the number of seconds after which a room without peers ends; nil: never.
func PeerlessTimeout(attributes map[string]string, configured *int) (_ *int, isDefault bool) {
	if attributes[Occupied] != "" {
		if seconds, err := strconv.Atoi(attributes[DepartureTimeout]); err == nil && seconds > 0 {
			return &seconds, attributes[DefaultDeparture] == attributes[DepartureTimeout]
		}
	}
	return configured, configured != nil && attributes[DefaultPeerless] == strconv.Itoa(*configured)
}
