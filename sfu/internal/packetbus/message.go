package packetbus

import (
	"slices"
	"time"
)

// The types of this file cross between nodes as JSON. Fields may be added, but not renamed. Times
// cross as ages, so they seem later by the network's delay.

// Packet has the fields of dialect.Packet.
type Packet struct {
	From              string    `json:",omitzero"`
	To                []string  `json:",omitzero"`
	Reliable, Control bool      `json:",omitzero"`
	Payload           []byte    `json:",omitzero"`
	Sent              time.Time `json:"-"`
}

func (p Packet) addresses(name string) bool { return len(p.To) == 0 || slices.Contains(p.To, name) }

// Cost is about the memory that a packet takes, in bytes.
func (p Packet) Cost() int { return p.size() + 192 }

// size is about what a packet takes of a link, which compresses the field names.
func (p Packet) size() int {
	size := len(p.Payload) + 32
	for _, name := range p.To {
		size += len(name) + 16
	}
	return size
}

// Message goes from one node to another.
type Message struct {
	// Node is the receiver in Outgoing, and the sender in Receive.
	Node string `json:"-"`
	// Number counts the messages that need a response, and Seen is that response.
	Number, Seen uint64 `json:",omitzero"`
	// Clock is the time since the sender made its link.
	Clock time.Duration `json:",omitzero"`
	// Part begins or continues the first payload of the next batch.
	Part    []byte    `json:",omitzero"`
	Batch   *batch    `json:",omitzero"`
	Acks    []ack     `json:",omitzero"`
	Credits []credits `json:",omitzero"`
}

// credits replaces a node's previous list for a room. A sender that it does not name is not limited.
type credits struct {
	Room string
	List []credit `json:",omitzero"`
}

// credit is how much a sender may send to a receiver, beyond what the node has admitted.
type credit struct {
	From, To string `json:",omitzero"` // To is empty for all receivers
	Bytes    int
	// Others replaces From: each sender without a credit of its own may have Bytes in flight.
	Others bool `json:",omitzero"`

	current bool // Bytes is what the sender has left
}

// batch has consecutive packets of a stream, or lossy packets and no stream. An empty one asks for an ack.
type batch struct {
	Room   string
	Stream uint64 `json:",omitzero"`
	// Base is the last packet that will not be retransmitted. Dropped says that it was meant for this node.
	Base    uint64        `json:",omitzero"`
	BaseAge time.Duration `json:",omitzero"`
	Dropped bool          `json:",omitzero"`
	// After is the number of the packet before Items.
	After uint64 `json:",omitzero"`
	// Round counts retransmissions, so that one loss causes only one.
	Round uint64 `json:",omitzero"`
	// Queued is the part of each lossy item's Age that the sender expects it to spend in the network's queues.
	Queued time.Duration `json:",omitzero"`
	// Parts is the number of bytes that have come in Message.Part.
	Parts int    `json:",omitzero"`
	Items []item `json:",omitzero"`
}

type item struct {
	Packet
	// Age, of a lossy packet, includes an estimate of the network's delay.
	Age time.Duration `json:",omitzero"`
	// Listed says that the sender is in the roster: it is not hidden, and has not left.
	Listed bool   `json:",omitzero"`
	Fence  *fence `json:",omitzero"`
}

// fence names the last packet that a session has sent from its previous node.
type fence struct {
	Stream, Number uint64
	Age            time.Duration // when the fence was made
}

type ack struct {
	Room                       string
	Stream, Admitted, Received uint64
	// Repeat is the Round in which the packet after Received was missing.
	Repeat uint64 `json:",omitzero"`
}

// Saved is the port of a session that moves.
type Saved struct {
	Cursor map[uint64]uint64 // by stream: the last packet that the session does not need
	Age    time.Duration     // of the oldest packet that it needs of other streams
	Fence  *fence            `json:",omitzero"`
	Lost   Cause             `json:",omitzero"`
}
