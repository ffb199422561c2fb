package endpoint

import (
	"encoding/json"
	"time"

	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

// Dialect is the room.Client.Dialect of a participant.
const Dialect = "component"

// Control is a frame between a participant and its Endpoint, which may run on different nodes and
// releases. Fields may be added. It is JSON, so its first byte differs from that of a media frame.
type Control struct {
	// From the participant. Hello is its first frame.
	Hello      *livekit.Profile      `json:",omitempty"`
	Metadata   json.RawMessage       `json:",omitempty"` // with Hello: what the room shows in place of the profile
	Attributes map[string]string     `json:",omitempty"`
	Leaves     lkpb.DisconnectReason `json:",omitempty"`

	// From the Endpoint.
	Ready  bool   `json:",omitempty"`
	Failed string `json:",omitempty"`

	// In both directions.
	Packet []byte       `json:",omitempty"` // an lkpb.DataPacket
	Track  *trackChange `json:",omitempty"`
}

// trackChange adds a track of a Bridge, or without a kind removes it.
type trackChange struct {
	Key       uint32
	Info      sfu.TrackInfo
	ClockRate int
	FMTP      string
}

// Encode makes the frame.
func (c Control) Encode() []byte {
	frame, _ := json.Marshal(c) // plain data
	return frame
}

// A media frame begins with mediaFrame, and has a header in big-endian order before its payload.
const mediaFrame = 1

type mediaHeader struct {
	Kind            byte
	Key, Timestamp  uint32
	Marker, Restart bool
	Level           uint8 // in -dBov
	HasLevel        bool
	// Sent is by the sender's clock. Age is the time since the sampling, if Reported.
	Sent     int64
	Age      time.Duration
	Reported bool
}
