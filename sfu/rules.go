package sfu

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/sfu/signal"
)

// Permissions says what a peer may do.
type Permissions = signal.Permissions

// Identity is what the backend says about a peer.
type Identity = signal.Identity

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

	selection *signal.Selection // the client's choice among them; nil: all
}

// MutedSource is the entry of Rules.Muted that mutes the replacements of a track, because a client
// that reconnects publishes its microphone under a new id. It is empty for an unknown track.
func (r *Room) MutedSource(endpoint, track string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if m := r.member(endpoint); m != nil {
		if t := m.track(track); t != nil {
			return mutedSource(t.config.TrackInfo)
		}
	}
	return ""
}

// mutedSource guesses the source where the client names none, as Fishjam's SDKs do not.
func mutedSource(t TrackInfo) string {
	switch {
	case t.Source != "":
		return "\x00" + string(t.Kind) + " " + t.Source
	case isScreen(t):
		return "\x00" + string(t.Kind) + " screen?"
	}
	return "\x00" + string(t.Kind) + " ?"
}

// Mutes reports whether the server has muted a track that names its source.
func (r Rules) Mutes(t TrackInfo) bool {
	return slices.Contains(r.Muted, t.ID) || slices.Contains(r.Muted, mutedSource(t))
}

// mutes reports whether the server has muted a track, by its id or its source.
func (s *session) mutes(u *upTrack) bool {
	muted, info := s.peer.rules.Muted, u.config.TrackInfo
	source := mutedSource(info)
	byID, bySource := slices.Contains(muted, info.ID), slices.Contains(muted, source)
	// An owner node of release 1528153 unmutes a track by removing only its id.
	u.exempt = bySource && (u.exempt || byID)
	if bySource && info.Source == "" && (u.track.Load() == nil || u.track.Load().MutedBy() != MutedByServer) {
		for _, other := range s.published { // a track beside the muted one does not replace it
			t := other.track.Load()
			beside := slices.Contains(muted, other.config.ID) || t != nil && t.MutedBy() == MutedByServer
			u.exempt = u.exempt || beside && mutedSource(other.config.TrackInfo) == source
		}
	}
	return byID || bySource && !u.exempt
}

// SetRules replaces the peer's rules. Those that are set before Attach hold from the start.
func (p *Peer) SetRules(r Rules) {
	p.box.post(func() {
		before, subscribed := p.rules.Permissions, p.rules.Subscriptions
		r.selection = p.rules.selection
		p.rules = r
		s := p.session
		if s == nil || s.closed {
			return
		}
		if r.Permissions != before {
			s.tellExtension(r.Permissions)
		}
		if s.member != nil {
			s.member.UpdateIdentity(r.Identity)
		}
		s.enforce(slices.Collect(maps.Values(s.published)))
		if r.Permissions.Subscribe != before.Subscribe || !reflect.DeepEqual(r.Subscriptions, subscribed) {
			s.listAllPublications()
			s.enforceSubscribe()
		}
	})
}

// Permits reports whether a track may be published. Only the client knows what a track shows, so
// a screen's sound needs both permissions: else a microphone could pass for it.
func (r Rules) Permits(t TrackInfo) bool {
	p := r.Permissions
	switch {
	case r.Identity.Hidden:
		return false
	case t.Kind == Audio:
		return p.PublishAudio && (p.PublishScreen || !isScreen(t))
	case p.PublishScreen != p.PublishVideo && isScreen(t):
		return p.PublishScreen
	}
	return p.PublishVideo
}

// isScreen goes by the track's source, and by the convention of applications on the published
// SDKs: metadata such as {"type": "screensharing"}.
func isScreen(t TrackInfo) bool {
	var metadata struct {
		Type string `json:"type"`
	}
	_ = json.Unmarshal(rawJSON(t.Metadata), &metadata) // other shapes name no screen
	return t.Source == signal.SourceScreen || strings.Contains(strings.ToLower(metadata.Type), "screen")
}

// enforce publishes, takes back and mutes tracks of the client as the rules say.
func (s *session) enforce(tracks []*upTrack) {
	var added []*upTrack
	var configs []TrackConfig
	for _, u := range tracks {
		info := u.info(s.mutes(u))
		permitted, published := s.peer.rules.Permits(info), u.track.Load() != nil
		switch {
		case permitted && published:
			s.member.MuteTrack(info.ID, info.MutedBy)
		case permitted:
			c := u.config
			c.TrackInfo = info
			added, configs = append(added, u), append(configs, c)
		case published:
			u.track.Store(nil)
			s.member.unpublish(true, info.ID)
		}
	}
	if len(configs) == 0 {
		return
	}
	published, err := s.member.Publish(configs...)
	if err != nil {
		s.log.Warn("tracks not published", "error", err)
		return
	}
	for i, t := range published {
		added[i].track.Store(t)
		s.tellExtension(signal.TrackMuted{EndpointID: t.Owner(), TrackID: t.ID(), MutedBy: string(t.MutedBy())})
	}
}

// enforceSubscribe takes the tracks from a client that it may not receive, and gives it the others.
// Meanwhile they wait like those that don't fit into its offer.
func (s *session) enforceSubscribe() {
	if s.pool != nil {
		s.pool.rulesChanged()
		return
	}
	for _, l := range s.slots {
		if t := l.track; t != nil && !l.leaving && !s.peer.rules.Receives(t) {
			stale := l.stale
			if s.withdraw(t.Owner(), []*Track{t}); !stale {
				s.waiting = append(s.waiting, t)
			}
		}
	}
	s.admitWaiting()
	s.trigger()
}
