package roomactor

import (
	"errors"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/sfu"
)

func (r *roomActor) sendPacket(a room.SendPacket) error {
	media := r.entry.startedMedia()
	if media == nil {
		return nil
	}
	err := media.SendPacket(a.To, a.Reliable, a.Control, a.Payload)
	if errors.Is(err, sfu.ErrFlood) {
		return room.ErrPacketBacklog
	}
	return err
}
