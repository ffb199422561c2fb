package room

import (
	"time"

	"github.com/fjord-media/fjord/internal/rules/admit"
)

// These types are the format state-1, as JSON: fields may be added, but not renamed.

// StoredRoom is a persistent room that does not span nodes, as the state file has it.
type StoredRoom struct {
	Config        Config
	Life          int64
	InvitedUntil  time.Time  `json:",omitzero"`
	PeerlessSince time.Time  `json:",omitzero"` // zero: a peer was connected
	Tokens        TokenTimes `json:",omitzero"`

	Peers      []StoredPeer      `json:"-"` // the oldest first
	Components []StoredComponent `json:"-"`
	Meeting    admit.Meeting     `json:"-"`
	Attributes map[string]string `json:"-"`
	Removals   StoredRemovals    `json:"-"`
}

// StoredPeer is a peer of a StoredRoom.
type StoredPeer struct {
	ID          string
	Serial      int64       // orders the peers of a room
	Simulcast   bool        `json:",omitzero"`
	SampleRate  int         `json:",omitzero"`
	Metadata    any         `json:",omitzero"` // from the backend
	Shown       any         `json:",omitzero"` // Peer.Metadata
	Invited     bool        `json:",omitzero"`
	Signed      bool        `json:",omitzero"`
	Keyed       bool        `json:",omitzero"` // it has a stream key
	Identity    Identity    `json:",omitzero"`
	Permissions Permissions `json:",omitzero"`
	Muted       []string    `json:",omitzero"`
	Manual      bool        `json:",omitzero"`
	Subscribed  []string    `json:",omitzero"` // the keys of Subscribe.Changes, the oldest first
	Tokens      TokenTimes  `json:",omitzero"`

	AwaySince time.Time     `json:",omitzero"` // zero: it was connected
	Session   admit.Session `json:",omitzero"`
	LostAt    time.Time     `json:",omitzero"` // see admit.Ticket.Check
}

// StoredRemovals are the tokens that a StoredRoom refuses.
type StoredRemovals struct {
	Identities map[string]int64     `json:",omitzero"`
	Peers      map[string]time.Time `json:",omitzero"`
}

// Config is what the peer would be added with, apart from its token.
func (p *StoredPeer) Config() PeerConfig {
	cfg := PeerConfig{
		Type: PeerType(p.Identity), EnableSimulcast: p.Simulcast, Metadata: p.Metadata, Invited: p.Invited,
		Permissions: p.Permissions, Identity: p.Identity, SampleRate: p.SampleRate,
	}
	if p.Manual {
		cfg.Subscriptions = SubscriptionsOf(p.Subscribed)
	}
	return cfg
}
