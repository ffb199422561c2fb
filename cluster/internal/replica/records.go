package replica

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/room"
)

// These types go between nodes as JSON: their fields may be added to, but not renamed. What they
// point to is never changed in place.

// Node is one run of a node: a node that is started again is another.
type Node string

// NodeOf names the run that has an Erlang creation.
func NodeOf(name string, creation uint32) Node {
	return Node(name + " " + strconv.FormatUint(uint64(creation), 10))
}

// Name is the Erlang node name.
func (n Node) Name() string {
	name, _, _ := strings.Cut(string(n), " ")
	return name
}

// Stamp is a reading of a hybrid logical clock: later than all that its node had heard of.
type Stamp struct {
	Time int64
	Node Node
}

// Compare orders stamps.
func (s Stamp) Compare(o Stamp) int {
	return cmp.Or(cmp.Compare(s.Time, o.Time), cmp.Compare(s.Node, o.Node))
}

// Register is a value of which the last write wins.
type Register[T any] struct {
	At    Stamp
	Value T
}

// Each merge takes over what is newer in its argument, and reports whether anything was.
func (r *Register[T]) merge(o Register[T]) bool {
	newer := o.At.Compare(r.At) > 0
	if newer {
		*r = o
	}
	return newer
}

// Header is what a room is apart from those in it. An id may have many lives, one after the other.
// Two that began on the sides of a split become one.
type Header struct {
	ID      room.ID
	Life    Register[room.Config] // its stamp names the life
	Deleted Register[bool]        `json:",omitzero"` // all lives up to its stamp are over; true: by a crash
	Purged  Register[bool]        `json:",omitzero"` // by its timer, which a connected peer takes back
	Home    Register[Node]
	First   int64 `json:",omitzero"` // the time of the id's first life, if it has had several

	Retention Retention `json:",omitzero"`
	// OnDisks is the time in Unix milliseconds until which a disk may have any life of the room.
	OnDisks int64 `json:",omitzero"`
	// Recreated replaces the options of a life that is older.
	Recreated Register[room.Config] `json:",omitzero"`
}

// created is the time of the earliest life that a stale replica may hold.
func (h *Header) created() int64 { return cmp.Or(h.First, h.Life.At.Time) }

func (h *Header) merge(o Header) bool {
	first := min(cmp.Or(h.created(), o.created()), cmp.Or(o.created(), h.created()))
	purged := h.Life.At == o.Life.At && h.Purged.merge(o.Purged)
	life, deleted, home := h.Life.merge(o.Life), h.Deleted.merge(o.Deleted), h.Home.merge(o.Home)
	if life {
		h.Purged = o.Purged
	}
	if first < h.Life.At.Time {
		h.First = first
	}
	retention := h.mergeRetention(o)
	return purged || life || deleted || home || retention
}

// over reports whether a life has ended for good.
func (h *Header) over(life Stamp) bool { return life.Compare(h.Deleted.At) <= 0 }

func (h *Header) visible() bool { return !h.over(h.Life.At) && !h.Purged.Value }

// Peer is a peer of a room.
type Peer struct {
	ID        string
	Life      Stamp // of the room when it was added
	Added     Stamp
	Simulcast bool
	Invited   bool
	Signed    bool `json:",omitzero"` // a join token has added it
	Keyed     bool `json:",omitzero"` // it has a stream key

	Identity Register[room.Identity] `json:",omitzero"`
	Tokens   room.TokenTimes         `json:",omitzero"`

	Session        Register[admit.Session] `json:",omitzero"`
	DisconnectedAt int64                   `json:",omitzero"` // in Unix milliseconds, by the owner's clock

	Region        Register[string] `json:",omitzero"` // named by the backend
	Options       *PeerOptions     `json:",omitzero"`
	Subscriptions Settings         `json:",omitzero"` // by the keys of room.Subscribe.Changes

	HandLowered int64 `json:",omitzero"` // the time of the clock at which a host last did that

	Grants Settings `json:",omitzero"` // by the permission's name in REST
	Mutes  Settings `json:",omitzero"` // by track id or source

	// Permissions and Muted summarize Grants and Mutes. Release 1528153 knows only the summaries.
	Permissions Register[room.Permissions] `json:",omitzero"`
	Muted       Register[[]string]         `json:",omitzero"`
	Removed     Register[*Removal]         `json:",omitzero"` // for good
	Expired     Register[bool]             `json:",omitzero"` // by a timer, which a connection takes back
	Presence    Presence                   `json:",omitzero"`
}

// Removal says why a peer is gone.
type Removal struct {
	Superseded bool `json:",omitzero"` // by a new peer of its identity; see admit.Entry.Overrides
	Reason     string
	Crashed    bool
}

func (p *Peer) merge(o Peer) bool {
	permissions, muted := p.Grants.merge(o.Grants, false), p.Mutes.merge(o.Mutes, true)
	if permissions || muted {
		p.summarize()
	}
	removed, expired := p.Removed.merge(o.Removed), p.Expired.merge(o.Expired)
	presence := o.Presence.compare(p.Presence) > 0
	if presence {
		p.Presence = o.Presence
	}
	identity, options := p.mergeIdentity(o), p.mergeOptions(o)
	session := p.mergeSession(o)
	region := p.Region.merge(o.Region)
	keyed := o.Keyed && !p.Keyed
	p.Keyed = p.Keyed || o.Keyed
	hand := o.HandLowered > p.HandLowered
	p.HandLowered = max(p.HandLowered, o.HandLowered)
	return hand || region || keyed || session || permissions || muted || removed || expired || presence || identity || options
}

func (p *Peer) visible() bool   { return p.ID != "" && p.Removed.Value == nil && !p.Expired.Value }
func (p *Peer) connected() bool { return p.visible() && p.Presence.Connected }

// Presence is what a seat says of a peer's connection.
type Presence struct {
	Generation Stamp // of the connection
	Version    int   // counts the seat's changes
	// Doubts becomes odd when a home takes the seat for dead, and even when that is refuted.
	Doubts int `json:",omitzero"`

	Seat      Node
	Target    Node `json:",omitzero"` // to which the connection is moving
	Connected bool
	// Since is when the peer began to count as connected, in Unix milliseconds. Release 915440e2 drops it.
	Since int64 `json:",omitzero"`
	// Origin is the region of a peer whose media node is in another.
	Origin string `json:",omitzero"`
	// Signaling is empty if the media node or the owner runs release 915440e2 or earlier.
	Signaling room.Signaling `json:",omitzero"`
	// Interrupted says that the media node has closed the connection, and that the peer counts as
	// connected while it has time to reconnect.
	Interrupted bool            `json:",omitzero"`
	Resumes     bool            `json:",omitzero"` // the client has announced resume, so it gets ReconnectWait when its media node dies
	Reason      room.Disconnect `json:",omitzero"` // why it is not connected
	Crash       *Removal        `json:",omitzero"`
	Metadata    json.RawMessage `json:",omitzero"`
	Tracks      []Track         `json:",omitzero"`
}

func (p Presence) compare(o Presence) int {
	return cmp.Or(p.Generation.Compare(o.Generation), cmp.Compare(p.Version, o.Version), cmp.Compare(p.Doubts, o.Doubts))
}

// Track is a room.Track whose metadata cross links to the digit.
type Track struct {
	ID, Type string
	MutedBy  string          `json:",omitzero"`
	Source   string          `json:",omitzero"` // the name in Peer.Mutes that also covers its replacement
	Metadata json.RawMessage `json:",omitzero"`
}

// Update is some or all records of a room.
type Update struct {
	Header
	Peers      []Peer               `json:",omitzero"`
	Components Register[Components] `json:",omitzero"`
	Attributes map[string]Attribute `json:",omitempty"`
	Meeting    Meeting              `json:",omitzero"`
}

func (u *Update) peerIDs() (ids []string) {
	for _, p := range u.Peers {
		ids = append(ids, p.ID)
	}
	return ids
}

// Report is what a seat tells the home.
type Report struct {
	Room     room.ID
	Peer     string
	Presence Presence
}

// Message goes from one replica to another.
type Message struct {
	Clock  int64
	Update *Update `json:",omitzero"`
	Report *Report `json:",omitzero"`
	// Forwarded marks a Report that another node has passed on.
	Forwarded bool `json:",omitzero"`

	Batch  *Batch `json:",omitzero"`
	Resync bool   `json:",omitzero"` // requests a copy of all rooms
	// Confirm requests a response with Confirmed, which proves that all earlier messages have arrived.
	Confirm   Ticket `json:",omitzero"`
	Confirmed Ticket `json:",omitzero"`
}
