package roomrecord

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/mutes"
)

// Muted lists the track ids and the entries of package mutes that are muted, the oldest first.
func (p *Peer) Muted() []string { return p.Mutes.enabled() }

func (p *Peer) isMuted(name string) bool { return p.Mutes.Values[name].Value }

// mergeMutes reports whether anything was new. An unmuted track keeps its entry while there is space, so that an old
// copy cannot bring its mute back. Beyond that, ended tracks yield to all that still has an effect.
func (p *Peer) mergeMutes(o Settings) bool {
	return p.Mutes.mergeRanked(o, true, func(name string, mute Switch) int {
		switch {
		case mutes.SourceOf(name) != "" || findTrack(p.Presence.Tracks, name) >= 0:
			return 2
		case mute.Value:
			return 1
		}
		return 0
	})
}

// newMute is the entry of a mute, or of its lifting.
func newMute(e *Edit, muted, byHost bool) Switch {
	return Switch{At: e.Stamp(), Value: muted, ByHost: muted && byHost}
}

// mute sets or lifts some entries. One that the backend has muted stays the backend's.
func (p *Peer) mute(to Switch, names ...string) {
	change := Settings{Values: map[string]Switch{}}
	for _, name := range names {
		entry, was := to, p.Mutes.Values[name]
		entry.ByHost = to.ByHost && (was.ByHost || !was.Value)
		change.Values[name] = entry
	}
	p.mergeMutes(change)
}

// liftHostMutes lifts those that precede a time of the clock, and reports whether there were any. Each gets the next
// stamp after its own, so any later decision on another node wins.
func (p *Peer) liftHostMutes(before int64) bool {
	change := Settings{Values: map[string]Switch{}}
	for name, mute := range p.Mutes.Values {
		if mute.ByHost && mute.At.Time < before {
			change.Values[name] = Switch{At: mute.At.next()}
		}
	}
	return p.mergeMutes(change)
}

// lastingMutes are those that the next peer of its identity gets.
func (p *Peer) lastingMutes() Settings {
	if p.removedByRequest() || !p.Mutes.anyOn() {
		return Settings{}
	}

	lasting := maps.Clone(p.Mutes.Values)
	maps.DeleteFunc(lasting, func(_ string, mute Switch) bool { return !mute.Value })
	return Settings{Values: lasting}
}

func (p *Peer) hasLastingMutes() bool { return !p.removedByRequest() && p.Mutes.anyOn() }

// muteTrack mutes a track and its replacements, on any media node.
func muteTrack(e *Edit, a room.MuteTrack) error {
	return e.ChangePeer(a.Peer, func(p *Peer) error {
		i := findTrack(p.Presence.Tracks, a.Track)
		if i < 0 {
			return room.ErrTrackNotFound
		}

		track, names := p.Presence.Tracks[i], []string{a.Track}
		if track.Source != "" {
			names = append(names, track.Source)
		}
		if !a.Muted && track.Type == "audio" {
			names = append(names, mutes.AllAudio)
		}
		p.mute(newMute(e, a.Muted, a.ByHost), names...)
		return nil
	})
}

// muteSource sets or lifts all that mutes a source. That includes the ids of its present tracks, because
// the entry of a source covers only one track of a client that names no sources.
func (p *Peer) muteSource(source string, muted Switch) {
	names := mutes.Entries(source)
	if !muted.Value {
		names = slices.DeleteFunc(p.Muted(), func(entry string) bool { return mutes.SourceOf(entry) != source })
	}

	for _, t := range p.Presence.Tracks {
		isOfSource := mutes.SourceOf(cmp.Or(t.Source, mutes.Entry(t.Type, mutes.Unnamed))) == source
		if isOfSource && (muted.Value || p.isMuted(t.ID)) {
			names = append(names, t.ID)
		}
	}
	p.mute(muted, names...)
}

// muteSources carries out admit.Mute, admit.Unmute or admit.UnmuteMicrophones. room.ErrPeerNotFound.
func muteSources(e *Edit, c admit.Command, change admit.Meeting) error {
	muted := newMute(e, c.Tool == admit.Mute, c.ByHost)
	if c.Tool != admit.UnmuteMicrophones {
		return e.ChangePeer(c.Target, func(p *Peer) error {
			p.muteSource(c.Source, muted)
			return nil
		})
	}

	// Tombstones count, because their next peers would inherit the mute.
	var changed []Peer
	for _, found := range e.sorted() {
		p := found.Peer
		p.muteSource(mutes.Microphone, muted)
		if len(p.Muted()) < len(found.Muted()) {
			changed = append(changed, p)
		}
	}
	e.commitMeeting(change, changed...)
	return nil
}

// muteAll carries out admit.MuteAll or admit.UnmuteAll.
func muteAll(e *Edit, c admit.Command, plan admit.Plan) {
	muted := newMute(e, c.Tool == admit.MuteAll, c.ByHost)

	var changed []Peer
	for _, id := range plan.Audio {
		changed = append(changed, e.peers[id].Peer)
	}
	if c.Lasting || !muted.Value {
		changed = append(changed, absentToMute(e, c.Except, muted.Value)...)
	}

	for i := range changed {
		changed[i].mute(muted, mutes.AllAudio)
	}
	e.commitMeeting(plan.Change, changed...)
}

// absentToMute are the tombstones on which mute_all is to be set or lifted, because their next peers inherit it.
func absentToMute(e *Edit, except []string, muted bool) (list []Peer) {
	for _, p := range e.sorted() {
		if p.Visible() || p.isMuted(mutes.AllAudio) == muted {
			continue
		}

		isExcepted := slices.ContainsFunc(except, func(name string) bool {
			return name == p.ID || name != "" && slices.Contains(e.ofSubject(name), p)
		})
		// Without a pass it returns as a newcomer, whom the meeting mutes.
		isSpared := muted && (p.needsNoPass() || e.Passes().standing(p, e.Now) == admit.NoPass)
		if !isExcepted && !isSpared {
			list = append(list, p.Peer)
		}
	}
	return list
}
