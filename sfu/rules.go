package sfu

import (
	"maps"
	"reflect"
	"slices"

	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/internal/rules/mutes"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// DefaultPermissions are those of a peer without rules: all that the original's peers can do.
func DefaultPermissions() Permissions {
	return Permissions{PublishAudio: true, PublishVideo: true, PublishScreen: true, Subscribe: true}
}

// Rules are what the room's owner has decided about a peer. They hold whatever its client does.
//
// A track that the peer may not publish is negotiated like any other, but not announced, and its
// packets are dropped. So SDKs that know no permissions don't hang, and a permission takes effect
// without the client's help.
type Rules struct {
	Permissions   Permissions
	Muted         []string // ids of its tracks, and results of Room.MutedSource
	Identity      Identity
	Subscriptions *Subscriptions // nil: all tracks
	// HandLowered grows each time that a host lowers the hand in the peer's metadata.
	HandLowered int64
	// Grants refine Permissions for a LiveKit client. The server sets them.
	Grants grant.Set
	// RoomAttributes are those of the peer's room. They are never changed in place.
	RoomAttributes map[string]string

	selection *dialect.Selection // the client's choice among them; nil: all
	endpoint  string             // the peer's id

	decrypts, records bool // see dialect.Join
}

// MutedSource is the entry of Rules.Muted that mutes the replacements of a track, because a client
// that reconnects publishes its microphone under a new id. It is empty for an unknown track.
func (r *Room) MutedSource(endpoint, track string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.member(endpoint); m != nil {
		if t := m.track(track); t != nil {
			return connection.MutedSource(t.Config().TrackInfo)
		}
	}
	return ""
}

// Mutes reports whether the server has muted a track that names its source.
func (r Rules) Mutes(t TrackInfo) bool {
	return slices.Contains(r.Muted, t.ID) || slices.Contains(r.Muted, connection.MutedSource(t)) || connection.MutesAllAudio(r.Muted, t)
}

// SetRules replaces the peer's rules. Those that are set before Attach hold from the start.
func (p *Peer) SetRules(r Rules) {
	p.box.Post(func() {
		before, subscribed, granted := p.rules.Permissions, p.rules.Subscriptions, p.rules.Grants
		r.selection, r.endpoint, r.decrypts, r.records = p.rules.selection, p.id, p.rules.decrypts, p.rules.records
		renamed := r.Identity.Subject != p.rules.Identity.Subject
		lowered := r.HandLowered > p.rules.HandLowered
		roomChanged := !maps.Equal(r.RoomAttributes, p.rules.RoomAttributes)
		wereMuted := mutes.Named(p.rules.Muted)
		p.rules = r
		s := p.session
		if s == nil || s.closed {
			return
		}
		if r.Permissions != before || r.Grants != granted {
			s.client.Room(dialect.PermissionsChanged{Permissions: r.Permissions, Grants: r.Grants})
		}
		s.tellMutedSources(wereMuted)
		s.member.UpdateIdentity(r.Identity)
		if roomChanged {
			s.client.Room(dialect.RoomUpdated{Attributes: r.RoomAttributes})
		}
		if lowered {
			s.lowerHand()
		}
		s.connection.Publisher().Enforce()
		if (r.Grants ^ granted).Has(grant.Recorder) && s.join.ListsAllTracks { // the dialect reports which are forbidden
			s.client.Room(dialect.Publications{Endpoints: subscription.ByOwner(p.room.tracksExcept(p.id))})
		}
		if renamed || r.Grants != granted || r.Permissions.Subscribe != before.Subscribe || !reflect.DeepEqual(r.Subscriptions, subscribed) {
			s.listAllPublications()
			s.roster.rulesChanged()
		}
	})
}

// tellMutedSources tells the client its muted sources, unless it knows them.
func (s *session) tellMutedSources(known []string) {
	if sources := mutes.Named(s.peer.rules.Muted); !slices.Equal(sources, known) {
		s.client.Room(dialect.SourcesMuted{Sources: sources})
	}
}

// Permits reports whether a track may be published. Only the client knows what a track shows, so
// a screen's sound needs both permissions: else a microphone could pass for it.
func (r Rules) Permits(t TrackInfo) bool {
	p := r.Permissions
	switch {
	case r.Identity.Hidden:
		return false
	case t.Kind == Audio:
		return p.PublishAudio && (p.PublishScreen || !forward.IsScreen(t))
	case p.PublishScreen != p.PublishVideo && forward.IsScreen(t):
		return p.PublishScreen
	}
	return p.PublishVideo
}
