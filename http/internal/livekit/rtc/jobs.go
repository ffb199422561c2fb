package rtc

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/internal/room"
)

// addPeer is room.Service's. The token of an agent's job opens only the room of that job, unless that was lost with
// its node. Only then does it get room.ErrNotFound, after which a join may create the room.
func (a Admission) addPeer(ctx context.Context, j *join, cfg room.PeerConfig) (room.Peer, error) {
	peer, err := a.Rooms.Service.AddPeer(ctx, j.room, cfg)
	if cfg.Life == 0 || !errors.Is(err, room.ErrNotFound) {
		return peer, err
	}

	err = a.CheckJob(ctx, j.room, j.claims.Refresh.Job.ID)
	if errors.Is(err, room.ErrNotFound) {
		return room.Peer{}, errRoomDeleted
	} else if err != nil {
		return room.Peer{}, err
	}

	j.peer.Life, cfg.Life = 0, 0
	return a.Rooms.Service.AddPeer(ctx, j.room, cfg)
}
