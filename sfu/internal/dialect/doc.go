// Package dialect is the boundary between the SFU and a signaling protocol.
//
// A Dialect decodes the frames of one peer's client, and decides when to negotiate. It joins the room
// through Peer, with a Join that chooses the subscription policy and the connection's profile. No later
// code asks what kind of client it serves. The dialect then acts through Session, and its Client
// encodes what the SFU reports.
//
// The dialects are the packages below this one. Everything runs on the peer's mailbox, unless a method
// says otherwise, so a dialect needs no lock.
//
// # Adding a dialect
//
// Rooms, subscriptions and the packet path need no change. sfu/dialect_test.go is a complete example.
//
//  1. Create a package below this one, whose Factory returns a Dialect.
//  2. For the client's join, call Peer.Join. If your clients need other behavior from the connection, add
//     a field to connection.Profile that names the behavior, not the client.
//  3. In the Client, encode the updates that your protocol has, and ignore the others. Use Cached for an
//     update that all clients of a room share.
//  4. Negotiate when the client asks for it, and on subscription.NegotiationNeeded.
//  5. Add the factory to Engine.dialects in package sfu, and return its name as room.Client.Dialect from
//     the sink of your route.
//  6. Write unit tests with package testpeer, which has a real connection and a simulated clock.
//
// # Negotiation
//
//   - Before the client offers, call Connection.Open and Apply(Requested{}), and send Policy.Lines and
//     Connection.Servers.
//   - When the offer arrives, call Negotiate and Connection.Answer, and send the answer. Then call
//     Connection.Publish and Apply(Answered{}).
//   - When the answer can no longer be lost, Apply(Confirmed{}) frees the m-lines that it has made inactive.
//   - When the client has applied the answer and DTLS is done, Apply(Applied{}) starts the streams.
//
// With Profile.ServerOffers, the client receives on a second transport. Call Offerer.Offer and
// Apply(Answered{}), and for the client's answer Offerer.Accept, Apply(Confirmed{}) and Apply(Applied{}).
//
// # Clusters
//
// A dialect that embeds NoContinuity and has no Mover cannot resume or move. To support moves, implement
// both interfaces and add a TestMoveForgetsNoField.
//
// Frames may go from the signaling node to another media node, which must know their dialect.
// Each node therefore advertises Engine.Dialects. A node that lacks a dialect gets no room
// that is created with it, and does not become the media node or standby of its clients. If such a node
// has a room that does not span nodes, a join fails with admit.ErrNoDialect. Package whip needs none of
// this, because the node that gets its request is always the media node.
package dialect
