package room

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/signal"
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

// Action is SetPermissions, SetIdentity, Subscribe, MuteTrack, SendMessage, HostAction, Retain or Recreate.
type Action interface{ apply(*roomActor) error }

// SetPermissions changes those permissions of a peer that are set in it.
type SetPermissions struct {
	Peer        string
	Permissions Permissions
}

// MuteTrack mutes a track of a peer, or takes that back. A track that its peer has muted stays so.
type MuteTrack struct {
	Peer, Track string
	Muted       bool

	source string // see WithSource
}

// SendMessage sends a message to a connected peer, or to all of them.
type SendMessage struct {
	Peer    string          // empty: all
	Message json.RawMessage // at most MaxMessage bytes
}

// MaxMessage is the size of the largest message, in bytes of JSON.
const MaxMessage = signal.MaxMessage

// maxMutedTracks is how many muted tracks of a peer are remembered. They outlast its connection,
// since a client may come back with the same tracks.
const maxMutedTracks = 128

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

func (a SetPermissions) apply(r *roomActor) error {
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
func (a MuteTrack) apply(r *roomActor) error {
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
		a.source = media.MutedSource(a.Peer, a.Track)
	}
	return a
}

// Update returns the peer's sfu.Rules.Muted after the action.
func (a MuteTrack) Update(muted []string) []string {
	names := []string{a.Track}
	if a.source != "" {
		names = append(names, a.source)
	}
	muted = slices.DeleteFunc(slices.Clone(muted), func(id string) bool { return slices.Contains(names, id) })
	if a.Muted {
		muted = append(muted, names...)
	}
	return muted[max(0, len(muted)-maxMutedTracks):]
}

func (a SendMessage) apply(r *roomActor) error {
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
