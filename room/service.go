package room

import (
	"context"

	"github.com/fjord-media/fjord/internal/admit"
)

// Service is what the HTTP layer calls; one node or a whole cluster is behind it.
type Service interface {
	// Create places a room. Config.RoomID "" means: make one (UUID v4).
	Create(ctx context.Context, cfg Config) (Created, error)
	Get(ctx context.Context, id ID) (Room, error)
	List(ctx context.Context) ([]Room, error)
	Delete(ctx context.Context, id ID) error
}

// PeerWebRTC is the type of a peer that is no PeerAgent.
const PeerWebRTC = "webrtc"

// The states of a Peer.
const (
	Connected    = "connected"
	Disconnected = "disconnected"
)

// PeerConfig is what a peer is asked to be.
type PeerConfig struct {
	Type            string // PeerWebRTC or PeerAgent; see ReadSDKOptions
	EnableSimulcast bool
	Metadata        any // unless the peer connects with its own
	// Invited marks a peer that whoever holds an invitation has added: it goes
	// InvitedTimeout after it was last connected, and while it is not connected
	// it makes room for others.
	Invited     bool
	Permissions Permissions
	// Life restricts the peer to the room with this life (see Lives): any other is ErrNotFound. 0: any.
	Life int64
	// Identity names the peer. If the room has a peer with its Subject, AddPeer updates and returns that.
	Identity Identity
	// Issued is the time in Unix milliseconds of the join token that adds the peer, or 0. In a full
	// room such a peer makes room for others while it is not connected. ErrTokenRevoked.
	Issued int64
	// SampleRate is that of the audio which an agent receives.
	SampleRate int
	// Subscriptions are set for the subscribeMode manual. Only PutPeer takes any that are not empty.
	Subscriptions *Subscriptions
	// Step is zero except in the server's own admission of tokens.
	Step admit.Step
	// GuestID is the id of an invited peer whose token names it, or the id by which a backend can
	// retry. If the room has that peer, AddPeer returns it. ErrTokenRevoked.
	GuestID string
	// Region is where the peer's media node should be in a spanning room (see ReadRegion).
	Region string
	// Entry is for the room's lock and waiting room.
	Entry admit.Entry
	// HandLowered is that of sfu.Rules. Only PutPeer takes it.
	HandLowered int64
}

// Limits of invited peers, so that invitations cannot fill a room with peers that
// never connect.
const (
	// InvitedTimeout is how many seconds an invited peer may be disconnected; a
	// shorter PeerDisconnectedTimeout of the room wins.
	InvitedTimeout = 30
	// MaxInvitedAway is how many invited peers of a room may wait for their clients. A further one
	// is added when its client connects, or without a GuestID replaces the oldest.
	MaxInvitedAway = 10
)

// PeerService is the part of a room's operations that concerns peers.
type PeerService interface {
	// AddPeer adds a peer that is not connected yet. ErrNotFound,
	// ErrPeersDisabled, ErrPeerLimit.
	AddPeer(ctx context.Context, id ID, cfg PeerConfig) (Peer, error)
	// DeletePeer removes a peer and closes its socket. ErrNotFound,
	// ErrPeerNotFound.
	DeletePeer(ctx context.Context, id ID, peer string) error
	// Join connects the peer's authenticated socket. ErrNotFound,
	// ErrPeerNotFound, ErrPeerConnected while another socket is joined whose
	// client answers (see Prober), ErrNoMedia.
	Join(ctx context.Context, id ID, peer string, sink PeerSink) (PeerSession, error)
}

// PeerRemover is what a PeerService may have besides.
type PeerRemover interface {
	// RemovePeer is DeletePeer with a reason that the peer's client is told. More than
	// MaxRemovalReason bytes are cut.
	RemovePeer(ctx context.Context, id ID, peer, reason string) error
}

// RemovePeer removes a peer with a reason, or "" for none. A service that passes no reasons on
// removes it all the same.
func RemovePeer(ctx context.Context, s PeerService, id ID, peer, reason string) error {
	if r, ok := s.(PeerRemover); ok && reason != "" {
		return r.RemovePeer(ctx, id, peer, reason)
	}
	return s.DeletePeer(ctx, id, peer)
}

// PeerSink is a peer's socket as the room sees it. Neither method may block.
type PeerSink interface {
	// Send writes a media event to the client.
	Send(mediaEvent []byte)
	// Close ends the socket with a websocket close code. The room calls it at
	// most once.
	Close(code int, reason string)
}

// Prober is a PeerSink that can tell whether its client is still there. A client
// that has changed networks comes back while its old socket looks alive: one that
// does not answer makes room for it. A sink that is no Prober counts as answering.
// The room also probes a client that has been silent for 1.5 s, so calls may overlap.
type Prober interface {
	// Answers asks the client, and waits about a second for an answer.
	Answers(ctx context.Context) bool
}

// Identified is a PeerSink whose client has an id of its own that outlasts its sockets. Its next
// socket replaces the old one without waiting for a Prober.
type Identified interface {
	// ClientID is empty for a client that has none.
	ClientID() string
}

// OneOffer is a PeerSink of a client that offers once, over HTTP, and cannot be asked again.
type OneOffer interface {
	// Takes says whose tracks the client receives, of those that are there when it offers.
	Takes(owner string) bool
	// Lost tells, once, that nothing has come from the client for some time. It must not
	// block.
	Lost()
}

// PeerSession is the room as the peer's socket sees it.
type PeerSession interface {
	// Receive takes a media event of the client. It keeps the order, and
	// waits while too many are unhandled.
	Receive(mediaEvent []byte)
	// Gone tells, once, that the socket has ended. DisconnectOf classifies the reason.
	Gone(reason error)
}

// ComponentConfig is what a component is asked to be.
type ComponentConfig struct {
	Type    string         // hls, rtsp, file, sip or recording
	Options map[string]any // in camel case; see ReadComponentOptions
}

// ComponentService is the part of a room's operations that concerns
// components.
type ComponentService interface {
	// AddComponent adds one. ErrNotFound, ErrComponentsDisabled.
	AddComponent(ctx context.Context, id ID, cfg ComponentConfig) (Component, error)
	// DeleteComponent removes one. ErrNotFound, ErrComponentNotFound.
	DeleteComponent(ctx context.Context, id ID, component string) error
	// Subscribe has a component take the tracks of the origins (peer and
	// component ids). ErrNotFound, ErrComponentNotFound.
	Subscribe(ctx context.Context, id ID, component string, origins []string) error
	// Dial has a SIP component call. ErrNotFound, ErrComponentNotFound.
	Dial(ctx context.Context, id ID, component, phoneNumber string) error
	// EndCall ends a SIP component's call. ErrNotFound, ErrComponentNotFound.
	EndCall(ctx context.Context, id ID, component string) error
}
