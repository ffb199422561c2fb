package roomrecord

import (
	"cmp"
	"slices"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/mutes"
)

// muteSource sets or lifts all that mutes a source. That includes the ids of its present tracks, because
// the entry of a source covers only one track of a client that names no sources.
func (p *Peer) muteSource(source string, muted Register[bool]) {
	names := mutes.Entries(source)
	if !muted.Value {
		names = slices.DeleteFunc(slices.Clone(p.Muted.Value), func(entry string) bool { return mutes.SourceOf(entry) != source })
	}

	for _, t := range p.Presence.Tracks {
		if mutes.SourceOf(cmp.Or(t.Source, mutes.Entry(t.Type, mutes.Unnamed))) == source {
			names = append(names, t.ID)
		}
	}

	change := Settings{Values: map[string]Register[bool]{}}
	for _, name := range names {
		if p.Marked(name) != muted.Value || muted.Value {
			change.Values[name] = muted
		}
	}
	if p.Mutes.merge(change, true) {
		p.summarize()
	}
}

// muteSources carries out admit.Mute, admit.Unmute or admit.UnmuteMicrophones. room.ErrPeerNotFound.
func muteSources(e *Edit, c admit.Command, change admit.Meeting) error {
	muted := write(e, c.Tool == admit.Mute)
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
		if len(p.Muted.Value) < len(found.Muted.Value) {
			changed = append(changed, p)
		}
	}
	e.commitMeeting(change, changed...)
	return nil
}
