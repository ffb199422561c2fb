package room

import "context"

// Service is what the HTTP layer calls; one node or a whole cluster is behind it.
type Service interface {
	// Create places a room. Config.RoomID "" means: make one (UUID v4).
	Create(ctx context.Context, cfg Config) (Created, error)
	Get(ctx context.Context, id ID) (Room, error)
	List(ctx context.Context) ([]Room, error)
	Delete(ctx context.Context, id ID) error
}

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
