package roomactor

import (
	"net/netip"
	"time"

	"github.com/fjord-media/fjord/internal/component/endpoint"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/sfu"
)

// Media is the media plane as rooms need it: AdaptSFU makes one of a node's
// sfu.Engine. Media events are opaque bytes here.
type Media interface {
	// NewRoom begins the media of one room. It is called when the first peer
	// joins.
	NewRoom(MediaRoomOptions) (MediaRoom, error)
}

// MediaRoomOptions say what a media room is for. The functions may be called
// from any goroutine, in order per endpoint, and do not block.
type MediaRoomOptions struct {
	ID         room.ID
	VideoCodec string // h264, vp8 or empty: any
	Events     func(MediaEvent)
	Forwarded  func(delta int) // more or fewer forwarded tracks
	Crashed    func(error)     // the media of the whole room failed
}

// MediaRoom is the media of one room.
type MediaRoom interface {
	AddPeer(MediaPeerOptions) (MediaPeer, error)

	// These are the methods of sfu.Room.
	AddEndpoint(sfu.Endpoint) error
	Send(sfu.Message) bool
	SendPacket(to []string, reliable, control bool, payload []byte) error
	Speaking() []*sfu.Track
	MutedSource(endpoint, track string) string
	SetVideoCodec(codec string)

	// Close ends all media of the room. It may be called again.
	Close()
}

// MediaPeerOptions say what a media peer is for.
type MediaPeerOptions struct {
	ID        string
	Simulcast bool
	Metadata  any
	OneOffer  room.OneOffer // nil: the client answers whenever it is asked
	// Dialect is Client.Dialect. Empty means Fishjam's.
	Dialect string
	// ClientAddr is Client.Addr.
	ClientAddr netip.Addr
	// Entered is that of sfu.PeerOptions.
	Entered time.Time
	// AgentRate is the sample rate of an agent, and 0 for other peers.
	AgentRate int
	// Former are the tracks that the peer had on its previous media node.
	Former []room.Track
	// Standbys are the TURN servers of the nodes that the peer may move to.
	Standbys []string
	// Arriving continues the connection that another node has handed over.
	Arriving bool
	// Checkpoints and Checkpoint are those of sfu.PeerOptions.
	Checkpoints func(checkpoint []byte)
	Checkpoint  []byte

	local endpoint.Local
}

// MediaPeer is the media of a peer while one socket of it is joined. Its
// methods are called one at a time, but for Close.
type MediaPeer interface {
	// Attach gives it the socket.
	Attach(send func(mediaEvent []byte))
	// Receive takes a media event of the client. Its errors are logged.
	Receive(mediaEvent []byte) error
	// SetRules enforces the peer's permissions and mutes.
	SetRules(sfu.Rules)
	// Detach says that the socket is gone.
	Detach()
	// Close ends the peer's media. It may be called again.
	Close()
}

// MediaEvent is what the media plane tells a room of an endpoint.
type MediaEvent struct {
	Kind     MediaEventKind
	Endpoint string     // id of the peer or component
	Track    room.Track // of the track kinds
	Metadata any        // of MediaMetadataUpdated
	Err      error      // of MediaEndpointCrashed; nil: no reason is known
}

// MediaEventKind says what a MediaEvent is about.
type MediaEventKind int

// The kinds of MediaEvent.
const (
	MediaTrackAdded MediaEventKind = iota
	MediaTrackRemoved
	MediaTrackMetadataUpdated
	MediaMetadataUpdated
	MediaEndpointCrashed
)
