package room

import (
	"errors"

	"github.com/fjord-media/fjord/sfu"
)

const errPacketBacklog = unavailable("too many data packets wait for another node")

// SendPacket sends binary data to the connected peers whose protocol has data packets. Receivers that
// are not in the room are ignored. The error is an ErrUnreachable if too many packets wait.
type SendPacket struct {
	// To has the identity of each receiver, or its id if it has none; empty: all.
	To       []string
	Reliable bool
	// Control addresses the receiver's signaling on the server, not its client.
	Control bool
	Payload []byte // at most 256 KiB
}

type packetRoom interface {
	SendPacket(to []string, reliable, control bool, payload []byte) error
}

func (a SendPacket) apply(r *roomActor) error {
	media, ok := r.entry.startedMedia().(packetRoom)
	if !ok {
		return nil
	}
	err := media.SendPacket(a.To, a.Reliable, a.Control, a.Payload)
	if errors.Is(err, sfu.ErrFlood) {
		return errPacketBacklog
	}
	return err
}
