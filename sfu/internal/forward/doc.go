// Package forward is the packet path. It receives the RTP packets of publishers into tracks, and
// rewrites, protects, paces and repairs them for each subscriber. It knows no room, no SDP negotiation
// and no signaling protocol.
//
// A Track has one publisher and any number of sinks. A Link is the media of one client: its uplink
// writes into tracks, and its downlink sends one Stream for each subscription. An Export and an Import
// carry a track to another node. A Writer and a Tap are the ends for components.
//
// A Link reports to its owner through a Listener, and never for each packet. No lock is held across a
// send, and nothing is logged or allocated for each packet. The lock order is downTrack.mu, then
// pacing.mu.
//
// Package sfu publishes Track, Variant and Tap through aliases, so each of their exported methods is
// public API. What only package sfu may do to a track is therefore a function of this package.
package forward
