package room

import (
	"errors"
	"time"
)

// The media of a client that can resume outlive its websocket for ResumeWait, unless no packet has
// arrived for ResumeSilence. Clients send RTCP every second.
// Meanwhile, another client with the same token may take the session's place.
const (
	ResumeWait    = 15 * time.Second
	ResumeSilence = 4 * time.Second
)

// ErrNotResumed is joined to the reason of PeerSession.Gone by a caller that has waited for the
// client already.
var ErrNotResumed = errors.New("the client has not reconnected")

// Migrating is a PeerSink whose client may change media nodes.
type Migrating interface {
	// FormerTracks are those that the peer had on its previous media node.
	FormerTracks() []Track
	// Standbys are the TURN servers of other nodes, as sfu.Relay.TurnServers describes them.
	Standbys() []string
	// Arrives reports whether the sink stands for a connection that another node has handed over.
	Arrives() bool
	// WillResume is called once if the client announces resume, or has done so on the websocket that this one replaces.
	WillResume()
	// Checkpoint is the state from which the connection of a lost node continues, or nil.
	Checkpoint() []byte
	// KeepCheckpoint takes this node's checkpoints, as sfu.PeerOptions.Checkpoints does.
	KeepCheckpoint(checkpoint []byte)
}
