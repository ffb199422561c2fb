package room

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/admit"
	roomtype "github.com/fjord-media/fjord/internal/roomtype"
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

func (r *roomActor) applySetPermissions(a SetPermissions) error {
	i := r.state.find(a.Peer)
	if i < 0 {
		return ErrPeerNotFound
	}
	if err := a.Check(r.state.peers[i].Identity); err != nil {
		return err
	}
	r.state.members[i].tokens.Request(time.Now(), a.Permissions, false)
	r.state.members[i].tokens.Restrict(time.Now(), *r.state.peers[i], a.Permissions, r.state.peers[i].Identity)
	r.setPermissions(i, a.Permissions)
	r.unsaved.peer(r.state.members[i])
	return nil
}

func (r *roomActor) setPermissions(i int, changes Permissions) {
	p := r.state.edit(i)
	before := p.Permissions.Effective()
	p.Permissions.Update(changes)
	r.publish()
	if now := p.Permissions.Effective(); now != before {
		r.state.members[i].changeRules(func(rules *sfu.Rules) { rules.Permissions = now })
		r.entry.local.dispatch(PeerPermissionsUpdated{r.entry.id, p.ID, p.Permissions, p.Metadata, p.Identity})
	}
}

// The room's state follows when the media plane tells that the track is muted.
func (r *roomActor) applyMuteTrack(a MuteTrack) error {
	i := r.state.find(a.Peer)
	if i < 0 {
		return ErrPeerNotFound
	}
	track := findTrack(r.state.peers[i].Tracks, a.Track)
	if track < 0 {
		return ErrTrackNotFound
	}
	endsMuteAll := !a.Muted && r.state.peers[i].Tracks[track].Type == string(sfu.Audio)
	a = r.entry.withSource(a)
	r.state.members[i].changeRules(func(rules *sfu.Rules) {
		if rules.Muted = a.Update(rules.Muted); endsMuteAll {
			rules.Muted = MuteTrack{Track: admit.MarkMuted}.Update(rules.Muted)
		}
	})
	r.unsaved.peer(r.state.members[i])
	return nil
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

func (r *roomActor) applySendMessage(a SendMessage) error {
	media, ok := r.entry.startedMedia().(moderatedRoom)
	switch sent := ok && media.Send(sfu.Message{To: a.Peer, JSON: a.Message}); {
	case sent || !ok && a.Peer == "":
		return nil
	case a.Peer == "":
		return ErrMessageBacklog
	case r.state.find(a.Peer) < 0:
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

func (r *roomActor) apply(self *actor.Self, action Action) error {
	switch a := action.(type) {
	case SetAttributes:
		return r.applySetAttributes(a)
	case HostAction:
		return r.applyHostAction(self, a)
	case SetPermissions:
		return r.applySetPermissions(a)
	case MuteTrack:
		return r.applyMuteTrack(a)
	case SendMessage:
		return r.applySendMessage(a)
	case SendPacket:
		return r.applySendPacket(a)
	case Retain:
		return r.applyRetain(a)
	case Recreate:
		return r.applyRecreate(a)
	case SetIdentity:
		return r.applySetIdentity(a)
	case Subscribe:
		return r.applySubscribe(a)
	}
	return ErrUnsupported
}
