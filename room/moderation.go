package room

import (
	"context"
	"fmt"
	"slices"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	roomtype "github.com/fjord-media/fjord/internal/rooms/roomtype"
	"github.com/fjord-media/fjord/sfu"
)

// Moderate implements Service.
func (l *Local) Moderate(ctx context.Context, id ID, action Action) error {
	ask := l.change
	switch action.(type) {
	case SendMessage, SendPacket: // nothing is stored
		ask = l.ask
	}
	if _, err := ask(ctx, id, action); err != nil {
		return fmt.Errorf("moderate room %s: %w", id, err)
	}
	return nil
}

// act leaves an action to the record, unless it is for the media.
func (r *roomActor) act(self *actor.Self, action Action) error {
	switch a := action.(type) {
	case SendMessage:
		return r.sendMessage(a)
	case SendPacket:
		return r.sendPacket(a)
	case Recreate:
		return r.recreate(self, a)
	case roomtype.Absorb:
		return r.absorb(self, a)
	case MuteTrack:
		action = r.entry.withSource(a)
	case Retain:
		if r.entry.local.stopped.Load() { // StopAll has decided which rooms it keeps
			return ErrUnreachable
		}
	}
	return r.edit(self, func(e *roomrecord.Edit) error { return e.Do(action) })
}

// WithSource extends an action to the source of its track, such as the microphone, if the media of
// the local room have that track.
func (l *Local) WithSource(id ID, a MuteTrack) MuteTrack {
	if e, ok := l.rooms.get(id); ok {
		return e.withSource(a)
	}
	return a
}

func (e *entry) withSource(a MuteTrack) MuteTrack {
	if media := e.startedMedia(); media != nil {
		return roomtype.WithSource(a, media.MutedSource(a.Peer, a.Track))
	}
	return a
}

func (r *roomActor) sendMessage(a SendMessage) error {
	media := r.entry.startedMedia()
	switch sent := media != nil && media.Send(sfu.Message{To: a.Peer, JSON: a.Message}); {
	case sent || media == nil && a.Peer == "":
		return nil
	case a.Peer == "":
		return ErrMessageBacklog
	case !r.members.shows(a.Peer):
		return ErrPeerNotFound
	}
	return ErrPeerNotConnected
}

// withSpeech marks the tracks on which somebody speaks. That changes too often to be part of the
// room's state.
func (e *entry) withSpeech(r Room) Room {
	media := e.startedMedia()
	if media == nil {
		return r
	}
	speaking := media.Speaking()
	if len(speaking) > 0 {
		r.Peers = slices.Clone(r.Peers)
	}
	for _, t := range speaking {
		i := slices.IndexFunc(r.Peers, func(p Peer) bool { return p.ID == t.Owner() })
		if i < 0 {
			continue
		}
		p := &r.Peers[i]
		if j := findTrack(p.Tracks, t.ID()); j >= 0 {
			p.Tracks = slices.Clone(p.Tracks)
			p.Tracks[j].Speaking = true
		}
	}
	return r
}
