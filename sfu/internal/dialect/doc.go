// Package dialect is the boundary between the SFU and a signaling protocol.
//
// A Dialect decodes the frames of one peer's client, and decides when to negotiate. It joins the room
// through Peer, with a Join that chooses the subscription policy and the connection's profile. No later
// code asks what kind of client it serves. The dialect then acts through Session, and its Client
// encodes what the SFU reports.
//
// The dialects are the packages below this one. Everything runs on the peer's mailbox, unless a method
// says otherwise, so a dialect needs no lock.
package dialect
