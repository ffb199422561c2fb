// Package connection is the WebRTC connection of one client: its transport, its TURN credentials, the
// answers to its offers, and the tracks that it publishes.
//
// A Connection does not know how offers reach it, or when the client should make one. That is the job
// of a dialect. What a client supports is in a Profile, which the dialect chooses once. The m-lines on
// which the client receives are answered by a subscription.Policy.
//
// All methods run on the peer's mailbox, unless they say otherwise. The package has no lock.
package connection
