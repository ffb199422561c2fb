package livekit

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"strings"
)

// A sid begins with a digest of its endpoint's id. So every node derives the same one, and no client
// can choose that of another endpoint.
const sidPart = 10

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return base32.StdEncoding.EncodeToString(sum[:sidPart])[:sidPart]
}

// sidOf keeps an id that is a sid of the endpoint, and derives one from any other.
func sidOf(prefix, endpoint, id string) string {
	prefix += digest(endpoint)
	rest, own := strings.CutPrefix(id, prefix)
	if own && len(rest) == sidPart && strings.Trim(rest, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == "" {
		return id
	}
	return prefix + digest(id)
}

// NewParticipantSID names one join of a peer. Receivers remember data sequence numbers by it.
func NewParticipantSID(peer string) string { return sidOf("PA_", peer, rand.Text()) }

// IsSIDOf reports whether a participant's sid belongs to a peer.
func IsSIDOf(peer, sid string) bool { return sidOf("PA_", peer, sid) == sid }

// NewTrackSID names a track of a LiveKit client. It is also the track's id in Fjord.
func NewTrackSID(peer string) string { return TrackSID(peer, rand.Text()) }

// TrackSID is the sid of any endpoint's track.
func TrackSID(endpoint, track string) string { return sidOf("TR_", endpoint, track) }
