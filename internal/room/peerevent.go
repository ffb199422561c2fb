package room

// PeerAdded says that a peer was added by REST.
type PeerAdded struct {
	ID       ID
	Peer     string
	Identity Identity
	Metadata any // those that the peer begins with; nil in an event from another node
}

// PeerDeleted says that a peer was removed by REST, by its timer or with its
// room.
type PeerDeleted struct {
	ID       ID
	Peer     string
	Identity Identity
	// Revoked is the time in Unix milliseconds up to which join tokens of its identity are refused.
	Revoked int64
	// Reason is set for a peer that is connected when its room ends, and so gets no PeerDisconnected.
	Reason Disconnect
	// Requested says that the backend or a host has removed this peer. Reason is empty then.
	Requested bool
	// Undated is that of the peer's TokenTimes. Only the nodes that have the room's record get it.
	Undated int64
}

// PeerConnected says that a peer's socket joined.
type PeerConnected struct {
	ID       ID
	Peer     string
	Identity Identity
}

// PeerDisconnected says that a peer's socket is gone. It is not dispatched
// when the room ends or the peer crashes.
type PeerDisconnected struct {
	ID       ID
	Peer     string
	Identity Identity
	Reason   Disconnect // empty if its node has not reported one
}

// PeerCrashed says that a peer's code failed; the peer is gone, and neither
// PeerDisconnected nor PeerDeleted follows.
type PeerCrashed struct {
	ID       ID
	Peer     string
	Reason   string // empty: none is known
	Identity Identity
}

// PeerMetadataUpdated carries a peer's metadata, a decoded JSON value, when they or its Identity
// have changed.
type PeerMetadataUpdated struct {
	ID       ID
	Peer     string
	Metadata any
	Identity Identity
}

// PeerPermissionsUpdated says that a peer may do more or less than before.
type PeerPermissionsUpdated struct {
	ID          ID
	Peer        string
	Permissions Permissions
	Metadata    any // the peer's, unchanged
	Identity    Identity
}

// Room is the id of the room.
func (e PeerPermissionsUpdated) Room() ID { return e.ID }

// Room is the id of the room.
func (e PeerAdded) Room() ID { return e.ID }

// Room is the id of the room.
func (e PeerDeleted) Room() ID { return e.ID }

// Room is the id of the room.
func (e PeerConnected) Room() ID { return e.ID }

// Room is the id of the room.
func (e PeerDisconnected) Room() ID { return e.ID }

// Room is the id of the room.
func (e PeerCrashed) Room() ID { return e.ID }

// Room is the id of the room.
func (e PeerMetadataUpdated) Room() ID { return e.ID }

func (PeerAdded) event()              {}
func (PeerDeleted) event()            {}
func (PeerConnected) event()          {}
func (PeerDisconnected) event()       {}
func (PeerCrashed) event()            {}
func (PeerMetadataUpdated) event()    {}
func (PeerPermissionsUpdated) event() {}

// IdentityOf is that of the peer whose event it is; zero for other events.
func IdentityOf(e Event) Identity {
	var id Identity
	WithIdentity(e, func(of *Identity) { id = *of })
	return id
}

// WithIdentity returns a peer's event after change has been called with its Identity. It returns
// other events as they are.
func WithIdentity(e Event, change func(*Identity)) Event {
	switch e := e.(type) {
	case PeerAdded:
		change(&e.Identity)
		return e
	case PeerDeleted:
		change(&e.Identity)
		return e
	case PeerConnected:
		change(&e.Identity)
		return e
	case PeerDisconnected:
		change(&e.Identity)
		return e
	case PeerCrashed:
		change(&e.Identity)
		return e
	case PeerMetadataUpdated:
		change(&e.Identity)
		return e
	case PeerPermissionsUpdated:
		change(&e.Identity)
		return e
	}
	return e
}
