package admit

import "time"

// Step says on whose behalf a room is asked to add a peer. The zero value is a request of the
// backend. The values go between nodes.
type Step string

const (
	// Announce precedes a guest's token, and never removes another peer. If the room has no free
	// place for a waiting guest, the request succeeds without adding the peer, and Connect adds it.
	Announce Step = "announce"
	// Connect precedes a join. It changes nothing visible of a connected peer, because the join may
	// be refused.
	Connect Step = "connect"
	// Find returns the peer if it exists, and changes nothing.
	Find Step = "find"
)

// Hold is the longest time for which a peer keeps its place in a full room between Connect and its join.
const Hold = 5 * time.Second

// MaxGuestsAway bounds the disconnected guests of a room, against a client that joins and leaves in a loop.
const MaxGuestsAway = 2000
