package room

import (
	"errors"

	roomtype "github.com/fjord-media/fjord/internal/rooms/roomtype"
	"github.com/fjord-media/fjord/sfu"
)

func (r *roomActor) sendPacket(a SendPacket) error {
	media := r.entry.startedMedia()
	if media == nil {
		return nil
	}
	err := media.SendPacket(a.To, a.Reliable, a.Control, a.Payload)
	if errors.Is(err, sfu.ErrFlood) {
		return roomtype.ErrPacketBacklog
	}
	return err
}
