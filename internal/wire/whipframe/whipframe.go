// Package whipframe has the frames between the HTTP handler of WHIP and WHEP and the SFU's dialect for
// them. The handler sends one Request for each POST or ICE restart, and gets one Response.
//
// The frames never leave the process, because the node that receives such a client's request is always
// its media node. So they are not a format that later releases must read.
package whipframe

import "encoding/json"

// Dialect is the name by which a peer chooses these frames.
const Dialect = "whip"

// Request is an offer of the client.
type Request struct {
	// ID is repeated in the Response, so the handler can ignore one that comes after its timeout.
	ID  uint64
	SDP string
	// Restart says that only the ICE credentials count, and that they are for the current session.
	// Otherwise the offer begins a session.
	Restart bool
	// Tracks has the ids of the tracks that the client publishes, by mid.
	Tracks map[string]string
	// TrackMetadata has the metadata of those that have any, by mid.
	TrackMetadata map[string]json.RawMessage `json:",omitzero"`
	// Metadata are those of the peer.
	Metadata json.RawMessage `json:",omitzero"`
}

// Event is a frame of the SFU. One of its fields is set.
type Event struct {
	Response *Response `json:",omitzero"`
	// Replaced says that the successor has become the peer's current session.
	Replaced bool `json:",omitzero"`
}

// Response has an answer or an error.
type Response struct {
	ID    uint64
	Error string
	// Successor says that the peer has a session already. The new one replaces it once it has connected,
	// and replaces an earlier successor at once, even with an Error.
	Successor bool

	SDP string
	// Tracks has the id of each accepted track in both directions, by mid. It is empty after a restart.
	Tracks map[string]string
	// Servers is empty after a restart.
	Servers []Server
}

// Server is a TURN server with the session's credentials.
type Server struct {
	Addr      string // an IPv6 address is in brackets
	Port      int
	Transport string // "udp", "tcp" or "tls"
	Password  string
	Username  string
}

// Encode returns the frame of a Request or an Event.
func Encode[T Request | Event](value T) []byte {
	frame, _ := json.Marshal(value) // only metadata could fail, and the handler has encoded them
	return frame
}

// Decode is the inverse of Encode.
func Decode[T Request | Event](frame []byte) (value T, err error) {
	err = json.Unmarshal(frame, &value)
	return value, err
}
