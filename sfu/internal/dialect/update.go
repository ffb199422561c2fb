package dialect

import (
	"encoding/json"

	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// EndpointType is the kind of an endpoint, spelled as in the media events.
type EndpointType string

// TypeWebRTC is the type of peers. All others are components.
const TypeWebRTC EndpointType = "webrtc"

// EndpointInfo describes an endpoint to the others.
type EndpointInfo struct {
	ID       string
	Type     EndpointType
	Metadata any // as encoding/json decodes it, or a json.RawMessage; nil: none
	Identity Identity
}

// EndpointState is an endpoint with its tracks.
type EndpointState struct {
	EndpointInfo
	Tracks []*forward.Track
}

// Update is a change in the room: one of the types below.
type Update interface{ update() }

// Self is what a client learns about itself when it joins.
type Self struct {
	Identity       Identity
	Permissions    Permissions
	Grants         grant.Set
	MutedSources   []string
	Publications   *Publications // nil without a selection
	RoomAttributes map[string]string
}

// Joined lists the other endpoints in order of arrival, with those of their tracks that have slots.
type Joined struct {
	Self
	Others []EndpointState
	Caches []*Cache // for each of them, as in EndpointAdded
}

// PoolJoined replaces Joined for a client with a pool. RosterBatch, RosterEntries and RosterPresent
// then replace all updates about other endpoints.
type PoolJoined struct {
	Self
	Entries []*Entry
	Size    subscription.PoolSize
}

// Successor replaces Joined for a session that negotiates outside of the room. Replaced and Joined
// follow when it has connected, or when the peer's current session ends.
type Successor struct{}

// Replaced says that a successor has become the peer's session.
type Replaced struct{}

// Arrived follows the updates by which a client that has moved learns what differs on this node.
type Arrived struct{}

// Ended is the last update of a session.
type Ended struct{}

// EndpointAdded has the cache of this state of the endpoint, which Joined and EndpointUpdated share.
type EndpointAdded struct {
	Endpoint EndpointInfo
	Cache    *Cache
}

// EndpointUpdated has new metadata or a new identity, possibly the client's own.
type EndpointUpdated struct {
	Endpoint EndpointInfo
	Cache    *Cache
}

// TrackUpdated has the new metadata of a track that the client receives.
type TrackUpdated struct {
	Track    *forward.Track
	Metadata any
	Cache    *Cache
}

// LayerToggled says that the publisher of such a track has paused or resumed a simulcast layer.
type LayerToggled struct {
	Track    *forward.Track
	RID      string
	Disabled bool
	Cache    *Cache
}

// TrackMuted is about a track that the client receives or publishes.
type TrackMuted struct {
	Track *forward.Track
	By    forward.MutedBy // empty: it is not muted
	Cache *Cache
}

// PermissionsChanged has the client's new permissions.
type PermissionsChanged struct {
	Permissions Permissions
	Grants      grant.Set
}

// SourcesMuted has all of the client's sources that the server mutes now. See mutes.Named.
type SourcesMuted struct{ Sources []string }

// RoomUpdated has the new attributes of the room.
type RoomUpdated struct{ Attributes map[string]string }

// HandLowered says that a host has removed the raised hand from the client's metadata.
type HandLowered struct{}

// Publications replaces the lists of tracks from which a client with a selection may choose.
type Publications struct {
	Endpoints map[string][]*forward.Track
	Complete  bool // all other endpoints have none
	// States is set if Endpoints has all tracks of one endpoint after a change. The tracks may have changed again since.
	States *TrackStates
}

// Message is from another peer, or with an empty From from the backend.
type Message struct {
	From     string
	Private  bool
	JSON     json.RawMessage
	Position [2]uint64 // for Join.Messages; zero: it has none
	Order    int64     // sorts a room's messages alike for all clients; zero: it has none
	Cache    *Cache
}

// Sent is the result of Session.Send.
type Sent struct {
	Refusal Refusal
	Order   int64 // that of Message, unless it is refused
}

// MessagesMissed says that the client may not get all messages since its peer entered.
type MessagesMissed struct{}

// RosterBatch is shared by all clients of a room that have a pool.
type RosterBatch struct {
	Changed []*Entry
	Removed []string
	Cache
}

// RosterEntries are entries that only this client must get again.
type RosterEntries []*Entry

// RosterPresent lists all endpoints. A client that has moved here forgets the others.
type RosterPresent []string

func (Joined) update()             {}
func (PoolJoined) update()         {}
func (Successor) update()          {}
func (Replaced) update()           {}
func (Arrived) update()            {}
func (Ended) update()              {}
func (*EndpointAdded) update()     {}
func (EndpointUpdated) update()    {}
func (TrackUpdated) update()       {}
func (LayerToggled) update()       {}
func (TrackMuted) update()         {}
func (PermissionsChanged) update() {}
func (SourcesMuted) update()       {}
func (Publications) update()       {}
func (HandLowered) update()        {}
func (MessagesMissed) update()     {}
func (Message) update()            {}
func (*RosterBatch) update()       {}
func (RosterEntries) update()      {}
func (RosterPresent) update()      {}
func (RoomUpdated) update()        {}
