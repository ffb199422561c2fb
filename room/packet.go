package room

import (
	"errors"

	roomtype "github.com/fjord-media/fjord/internal/rooms/roomtype"
	"github.com/fjord-media/fjord/sfu"
)

type packetRoom interface {
	SendPacket(to []string, reliable, control bool, payload []byte) error
}

func (r *roomActor) sendPacket(a SendPacket) error {
	media, ok := r.entry.startedMedia().(packetRoom)
	if !ok {
		return nil
	}
	err := media.SendPacket(a.To, a.Reliable, a.Control, a.Payload)
	if errors.Is(err, sfu.ErrFlood) {
		return roomtype.ErrPacketBacklog
	}
	return err
}
