package sfu

import "slices"

// Subscriptions restrict a peer to the tracks that the backend has chosen. They are never changed
// in place.
type Subscriptions struct {
	Peers  []string `json:"peers"`                  // endpoints, with all their tracks
	Tracks []string `json:"tracks"`                 // ids
	Except []string `json:"exceptTracks,omitempty"` // ids of tracks that Peers would include
}

// Receives reports whether the peer gets a track of another endpoint. The track's audience must have
// Identity.Subject, and an encrypted track is only for a client that decrypts.
func (r Rules) Receives(t *Track) bool { return r.selects(t) && r.mayReceive(t) }

// mayReceive is Receives, whatever the client has selected.
func (r Rules) mayReceive(t *Track) bool { return r.allows(t) && r.inAudience(t) && r.canDecrypt(t) }

// allows reports whether the backend lets the peer have a track.
func (r Rules) allows(t *Track) bool {
	s := r.Subscriptions
	return r.Permissions.Subscribe && (s == nil || slices.Contains(s.Peers, t.Owner()) && !slices.Contains(s.Except, t.ID()) || slices.Contains(s.Tracks, t.ID()))
}
