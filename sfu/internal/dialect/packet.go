package dialect

import "time"

// MaxPacket is the size of the largest Packet.Payload.
const MaxPacket = 256 << 10

// Packet is binary data for the sessions that have Join.Packets. The core does not read it. Reliable
// packets of one sender arrive once and in order, after the client's first update and after the update
// that adds a visible sender.
type Packet struct {
	// From is the id of an endpoint; empty: the backend.
	From string
	// To has the Identity.Subject of each receiver, or its id if it has none; empty: all but the sender.
	To                []string
	Reliable, Control bool
	// Payload is shared by all receivers, and is never changed.
	Payload []byte
	// Sent is when the sender's node accepted a lossy packet, by this node's clock. The core sets it.
	Sent time.Time
}

// PacketsLost says that the client may have missed a reliable packet. No Packet follows.
type PacketsLost struct{ Reason string }

func (Packet) update()      {}
func (PacketsLost) update() {}
