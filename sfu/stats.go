package sfu

import (
	"time"

	"github.com/fjord-media/fjord/sfu/tally"
)

// Stats is what the media plane of a node has counted. All counts grow only.
type Stats struct {
	Rooms []RoomStats // in no order
	Total Totals
	Path  tally.Sums // of the media path, since the node began

	Rejoins, FailedNegotiations map[string]int64 // by cause

	DataLosses  map[string]int64 // peers that may have missed reliable data packets, by cause
	DataDropped int64            // lossy data packets
}

// Totals sums up all rooms there have been.
type Totals struct {
	Received, Sent    Flow
	KeyFrames         int64 // that came from publishers
	KeyFrameRequests  int64 // that publishers were sent (RFC 4585 §6.3.1)
	Tracks, Endpoints int   // that there are now
	PeerPackets       int64 // the part of Received.Packets that came from WebRTC peers
	UnmutedPeerTracks int   // the part of Tracks that WebRTC peers should be sending now
}

// RoomStats is one room.
type RoomStats struct {
	ID        string
	Endpoints []EndpointStats // in order of arrival
}

// EndpointStats is one endpoint: what came from it and went to it.
type EndpointStats struct {
	ID        string
	Metadata  any
	Identity  Identity
	Bandwidth int // bit/s that the path to it is believed to take; 0: not a WebRTC peer
	Published []PublishedStats
	Receives  []ReceivedStats

	RoundTrip time.Duration // between the client and this node, by its receiver reports; 0: not known
	Path      string        // how media gets to it: "udp", "tcp" or "tls"; "": not at all
	Relayed   bool          // it goes through TURN
}
