package connection

import (
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/rules/mutes"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// Rules are the backend's decisions about a client's tracks.
//
// A track that is not permitted is negotiated like any other, but it is not announced, and its packets
// are dropped. So a permission takes effect without the client's help.
type Rules struct {
	Permits func(forward.TrackInfo) bool
	// Muted has track ids, and results of MutedSource.
	Muted []string
}

// MutedSource is the entry of Rules.Muted that also mutes the replacements of a track. It guesses the
// source where the client names none.
//
// With the track's id, which is muted too, a mute applies after a reconnect to:
//   - Fjord's client: all tracks of the same kind and source, until the backend unmutes one.
//   - WHIP: the track at the same position in the offer.
//   - Fishjam's SDKs: the track with the same metadata if the peer keeps its tracks, or else the first new
//     tracks of the same kind. Metadata whose type contains "screen" make a separate kind.
func MutedSource(t forward.TrackInfo) string {
	switch {
	case t.Source != "":
		return mutes.Entry(string(t.Kind), t.Source)
	case forward.IsScreen(t):
		return mutes.Entry(string(t.Kind), mutes.UnnamedScreen)
	}
	return mutes.Entry(string(t.Kind), mutes.Unnamed)
}

// MutesAllAudio reports whether Rules.Muted has mutes.AllAudio and a track is audio. No source evades it.
func MutesAllAudio(muted []string, t forward.TrackInfo) bool {
	return t.Kind == forward.Audio && slices.Contains(muted, mutes.AllAudio)
}

// Enforce applies new rules to all tracks.
func (p *Publisher) Enforce() { p.enforce(slices.Collect(maps.Values(p.tracks))...) }

// enforce publishes, withholds and mutes tracks as the rules say.
func (p *Publisher) enforce(tracks ...*publication) {
	rules := p.config.Owner.Rules()
	var added []*publication
	var configs []forward.TrackConfig
	for _, u := range tracks {
		info := p.info(u, rules)
		permitted, published := rules.Permits(info), u.Track() != nil
		switch {
		case permitted && published:
			p.member.MuteTrack(info.ID, info.MutedBy)
		case permitted:
			c := u.Config()
			c.TrackInfo = info
			added, configs = append(added, u), append(configs, c)
		case published:
			u.SetTrack(nil)
			p.member.Withhold(info.ID)
		}
	}
	if len(configs) == 0 {
		return
	}
	published, err := p.member.Publish(configs...)
	if err != nil {
		p.config.Log.Warn("tracks not published", "error", err)
		return
	}
	for i, t := range published {
		added[i].SetTrack(t)
		p.config.Owner.Connection(MuteChanged{Track: t})
	}
}

// info describes a track as it must be published now.
func (p *Publisher) info(u *publication, rules Rules) forward.TrackInfo {
	info := u.Config().TrackInfo
	info.Metadata, info.Audience = u.metadata, u.audience
	switch {
	case p.mutes(u, rules.Muted), MutesAllAudio(rules.Muted, info):
		info.MutedBy = forward.MutedByServer
	case u.mutedByPeer:
		info.MutedBy = forward.MutedByPeer
	}
	return info
}

// mutes reports whether the server has muted a track, by its id or its source.
func (p *Publisher) mutes(u *publication, muted []string) bool {
	info := u.Config().TrackInfo
	source := MutedSource(info)
	byID, bySource := slices.Contains(muted, info.ID), slices.Contains(muted, source)
	// A track that was muted by its id is unmuted by removing that id, even if its source stays listed.
	u.exempt = bySource && (u.exempt || byID)
	if bySource && info.Source == "" && !u.mutedByServer() {
		for _, other := range p.tracks { // a track beside the muted one does not replace it
			beside := slices.Contains(muted, other.Config().ID) || other.mutedByServer()
			u.exempt = u.exempt || beside && MutedSource(other.Config().TrackInfo) == source
		}
	}
	return byID || bySource && !u.exempt
}

func (u *publication) mutedByServer() bool {
	t := u.Track()
	return t != nil && t.MutedBy() == forward.MutedByServer
}
