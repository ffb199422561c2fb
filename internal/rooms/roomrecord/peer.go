package roomrecord

import (
	"cmp"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Peer is a peer of a room. Its JSON is a peerForm.
type Peer struct {
	ID        string
	Life      Stamp // of the room when it was added
	Added     Stamp
	Simulcast bool
	Invited   bool
	Signed    bool `json:",omitzero"` // a join token has added it
	Keyed     bool `json:",omitzero"` // it has a stream key

	Identity Register[room.Identity] `json:",omitzero"`
	Tokens   room.TokenTimes         `json:",omitzero"`

	Session        Register[admit.Session] `json:",omitzero"`
	DisconnectedAt int64                   `json:",omitzero"` // in Unix milliseconds, by the owner's clock
	Entered        Register[int64]         `json:",omitzero"` // in Unix milliseconds; see EnteredAt. New in entered-1.

	// These are new in pass-1.
	Pass   Register[Pass] `json:",omitzero"`
	Exempt Register[bool] `json:",omitzero"`
	Name   string         `json:",omitzero"` // for the list of those who are away; it does not merge

	Region        Register[string] `json:",omitzero"` // named by the backend
	Options       *PeerOptions     `json:",omitzero"`
	Subscriptions Settings         `json:",omitzero"` // by the keys of room.Subscribe.Changes

	HandLowered int64 `json:",omitzero"` // the time of the clock at which a host last did that

	Roles   Roles    `json:"-"`
	Aliases Settings `json:"-"`         // by the ids of the peers that have merged into it
	Grants  Settings `json:",omitzero"` // by the names of package grant
	Mutes   Settings `json:",omitzero"` // by track id, or by an entry of package mutes

	Permissions Register[room.Permissions] `json:",omitzero"` // summarizes Grants
	Removed     Register[*Removal]         `json:",omitzero"` // for good
	Expired     Register[bool]             `json:",omitzero"` // by a timer, which a connection takes back
	Presence    Presence                   `json:",omitzero"`
}

// Removal says why a peer is gone.
type Removal struct {
	Superseded bool `json:",omitzero"` // by a new peer of its identity; see admit.Entry.Overrides
	Ended      bool `json:",omitzero"` // with the meeting, which revokes no join token; see admit.End
	Reason     string
	Crashed    bool
	// At is the time of day in Unix milliseconds, because the logical clock follows any node that was ever
	// ahead.
	At int64 `json:",omitzero"`
}

// Merge takes over what is newer in o, and reports whether anything was.
func (p *Peer) Merge(o Peer) bool {
	permissions := p.Grants.merge(o.Grants, false)
	if permissions {
		p.summarize()
	}
	roles, aliases := p.Roles.merge(o.Roles), p.Aliases.merge(o.Aliases, true)
	removed, expired := p.Removed.merge(o.Removed), p.Expired.merge(o.Expired)
	presence := o.Presence.Compare(p.Presence) > 0
	if presence {
		p.Presence = o.Presence
	}
	muted := p.mergeMutes(o.Mutes) // it needs the present tracks
	identity, options := p.mergeIdentity(o), p.mergeOptions(o)
	session := p.mergeSession(o)
	region, entered := p.Region.merge(o.Region), p.Entered.merge(o.Entered)
	pass, exempt := p.Pass.merge(o.Pass), p.Exempt.merge(o.Exempt)
	keyed := o.Keyed && !p.Keyed
	p.Keyed = p.Keyed || o.Keyed
	hand := o.HandLowered > p.HandLowered
	p.HandLowered = max(p.HandLowered, o.HandLowered)
	return roles || aliases || pass || exempt || entered || hand || region || keyed || session || permissions || muted || removed || expired || presence || identity || options
}

// Visible is false for a tombstone.
func (p *Peer) Visible() bool { return p.ID != "" && p.Removed.Value == nil && !p.Expired.Value }

// Connected is false for a tombstone too.
func (p *Peer) Connected() bool { return p.Visible() && p.Presence.Connected }

// Presence is what a seat says of a peer's connection.
type Presence struct {
	Generation Stamp // of the connection
	Version    int   // counts the seat's changes
	// Doubts becomes odd when a home takes the seat for dead, and even when that is refuted.
	Doubts int `json:",omitzero"`

	Seat      Node
	Target    Node `json:",omitzero"` // to which the connection is moving
	Connected bool
	// Since is when the peer began to count as connected, in Unix milliseconds.
	Since int64 `json:",omitzero"`
	// Origin is the region of a peer whose media node is in another.
	Origin    string         `json:",omitzero"`
	Signaling room.Signaling `json:",omitzero"`
	// Hosted says that the media node itself is the client, as for a phone or an RTMP encoder.
	Hosted bool `json:",omitzero"`
	// Interrupted says that the media node has closed the connection, and that the peer counts as
	// connected while it has time to reconnect.
	Interrupted bool            `json:",omitzero"`
	Resumes     bool            `json:",omitzero"` // the client has announced resume, so it gets ReconnectWait when its media node dies
	Reason      room.Disconnect `json:",omitzero"` // why it is not connected
	Crash       *Removal        `json:",omitzero"`
	Metadata    Metadata        `json:",omitzero"`
	Tracks      []Track         `json:",omitzero"`
}

// Compare orders the reports about a peer.
func (p Presence) Compare(o Presence) int {
	return cmp.Or(p.Generation.Compare(o.Generation), cmp.Compare(p.Version, o.Version), cmp.Compare(p.Doubts, o.Doubts))
}

// Track is a room.Track whose metadata cross links to the digit.
type Track struct {
	ID, Type string
	Codec    string   `json:",omitzero"` // new in track-codec-1
	MutedBy  string   `json:",omitzero"`
	Source   string   `json:",omitzero"` // the name in Peer.Mutes that also covers its replacement
	Metadata Metadata `json:",omitzero"`
}
