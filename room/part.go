package room

import (
	"context"
	"fmt"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/sfu"
)

// What it takes to run a local room as the part of one that spans nodes.

// Trunk is the state of the media connection to another node.
type Trunk = sfu.TrunkStatus

// putPeer is the request of PutPeer.
type putPeer struct {
	addPeer
	muted []string
}

// PutPeer adds a peer under an id of the caller's choice unless it is there, and has its media obey
// the permissions of cfg and mute some tracks. ErrNotFound.
func (l *Local) PutPeer(ctx context.Context, id ID, peer string, cfg PeerConfig, muted []string) error {
	if _, err := l.ask(ctx, id, putPeer{addPeer{peer, cfg}, muted}); err != nil {
		return fmt.Errorf("put peer %s into room %s: %w", peer, id, err)
	}
	return nil
}

func (r *roomActor) putPeer(self *actor.Self, m putPeer) error {
	if r.state.find(m.id) < 0 {
		if _, err := r.addPeer(self, m.addPeer); err != nil {
			return err
		}
	}
	r.state.member(m.id).changeRules(func(rules *sfu.Rules) {
		*rules = sfu.Rules{Permissions: m.config.Permissions.Effective(), Muted: m.muted}
	})
	return nil
}

// StartMedia begins a room's media before anybody joins it here. ErrNotFound, ErrNoMedia.
func (l *Local) StartMedia(id ID) error {
	e, ok := l.rooms.get(id)
	if !ok {
		return ErrNotFound
	}
	_, err := e.mediaRoom()
	return err
}

// WithSpeech marks the tracks of a snapshot on which the local room's media hear speech.
func (l *Local) WithSpeech(r Room) Room {
	if e, ok := l.rooms.get(r.ID); ok {
		return e.withSpeech(r)
	}
	return r
}
