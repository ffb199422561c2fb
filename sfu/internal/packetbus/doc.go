// Package packetbus carries binary packets between the sessions of a room, on any node. It has no
// lock, clock or socket.
//
// Each node numbers the reliable packets that it accepts for a room as one stream, and keeps them in
// an outbox until the room's other nodes have acknowledged them. A node admits the packets of each
// stream in order, to the queues of its ports and to a short history.
//
// A session that moves takes its position in each stream along, and gets the rest from the history of
// its new node. That node also adds a fence to its own stream, which no node passes before it has
// admitted what the session sent from its previous node.
//
// A slow client slows only the senders that have much waiting for it. Its session reports that backlog,
// and its node gives each such sender a credit, which the sender's node enforces before it accepts a
// packet. A stream therefore never waits for a client.
//
// Messages between two nodes must keep their order, but any of them may be lost.
package packetbus
