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

// Moderator is what a PeerService may have besides: control over the people in a room.
type Moderator interface {
	// Moderate carries an action out. ErrNotFound, ErrPeerNotFound, ErrTrackNotFound,
	// ErrPeerNotConnected, ErrNoModeration.
	Moderate(ctx context.Context, id ID, action Action) error
}

// Moderate has a service carry an action out; ErrNoModeration if it is no Moderator.
func Moderate(ctx context.Context, service any, id ID, action Action) error {
	if m, ok := service.(Moderator); ok {
		return m.Moderate(ctx, id, action)
	}
	return ErrNoModeration
}

// What AdaptSFU's rooms and peers have besides the methods of MediaRoom and MediaPeer.
type (
	moderatedRoom interface {
		Send(sfu.Message) bool
		Speaking() []*sfu.Track
	}
	sourcedRoom interface {
		MutedSource(endpoint, track string) string
	}
	codecRoom     interface{ SetVideoCodec(codec string) }
	moderatedPeer interface{ SetRules(sfu.Rules) }
)

// Moderate implements Moderator.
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
	if media, ok := e.startedMedia().(sourcedRoom); ok {
		return roomtype.WithSource(a, media.MutedSource(a.Peer, a.Track))
	}
	return a
}

func (r *roomActor) sendMessage(a SendMessage) error {
	media, ok := r.entry.startedMedia().(moderatedRoom)
	switch sent := ok && media.Send(sfu.Message{To: a.Peer, JSON: a.Message}); {
	case sent || !ok && a.Peer == "":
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
	media, ok := e.startedMedia().(moderatedRoom)
	if !ok {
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
