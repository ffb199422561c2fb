package room

import (
	"encoding/json"
	"time"

	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/sfu"
)

// Quality is how the media of a connection have fared.
type Quality = sfu.Quality

// Connection is one stay of a peer in a room, from its join to its leave. Its JSON is that of REST,
// of notifications and between nodes: fields may be added, but not renamed.
type Connection struct {
	ID   string `json:"id"`
	Peer string `json:"peerId"`
	Node string `json:"node"` // its media node; empty if that is not distributed
	// RoomName is the name that the room's user gave it; empty if that is the id.
	RoomName string `json:"roomName,omitempty"`
	Participant
	JoinedAt time.Time   `json:"joinedAt"`
	LeftAt   *time.Time  `json:"leftAt"` // when the client last sent anything, within 2 s; nil: it lasts
	Reason   *Disconnect `json:"reason"`
	Quality  Quality     `json:"quality"`
	// WorstRating is the worst that the node has measured while it lasted. It is zero if that was good.
	WorstRating overview.Rating `json:"worstRating,omitzero"`
}

// Participant says whose connection it is.
type Participant struct {
	Identity   string          `json:"identity,omitempty"`
	Attributes json.RawMessage `json:"attributes,omitempty"`
	// ClientName is the name in the metadata, which the client chooses.
	ClientName string `json:"clientName,omitempty"`
	PeerType   string `json:"peerType,omitempty"` // PeerAgent, or empty
	Hidden     bool   `json:"hidden,omitempty"`
}

// PeerReport is a Connection with its room. As an event it reports the connection's end, and may
// follow RoomDeleted. It goes between nodes as JSON.
type PeerReport struct {
	ID         ID
	Life       int64 `json:",string"` // see Lives
	Connection Connection
	// Inferred marks the report that another node has made from its copy, after the media node was lost.
	Inferred bool `json:",omitzero"`
	// SilentSince is when the client of an open connection last sent anything, if that was more than
	// 2 s ago. Otherwise it is zero. It becomes LeftAt if the media node is lost.
	SilentSince time.Time `json:",omitzero"`
	// Webhook is the room's URL. Only the node that is to post the report has it.
	Webhook string `json:"-"`
}

// Room is the id of the room.
func (e PeerReport) Room() ID { return e.ID }

func (PeerReport) event() {}
