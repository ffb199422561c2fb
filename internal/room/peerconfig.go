package room

import (
	"cmp"
	"fmt"

	"github.com/fjord-media/fjord/internal/rules/admit"
)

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
	// after its AwayLimit, and while it is not connected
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
	// InvitedTimeout is how many seconds an invited peer stays that has left or not yet connected; a
	// shorter PeerDisconnectedTimeout of the room wins.
	InvitedTimeout = 30
	// MaxInvitedAway is how many invited peers of a room may wait for their clients. A further one
	// is added when its client connects, or without a GuestID replaces the oldest.
	MaxInvitedAway = 10
)

// IsAdmission reports whether a client adds the peer with its token or invitation. Such a request
// does not wait for the disk, so that calls continue while the disk is full.
func (c PeerConfig) IsAdmission() bool { return c.Step != "" || c.Issued != 0 || c.Invited }

// Arrival describes the request for a new peer to the room's meeting.
func (c PeerConfig) Arrival(peer string) admit.Arrival {
	a := admit.Arrival{Entry: c.Entry, Step: c.Step, Peer: peer, Identity: c.Identity.Subject, ByBackend: !c.IsAdmission(), Hidden: c.Identity.Hidden}
	name, _ := c.Identity.Attributes.Map()["name"].(string)
	a.Name = fmt.Sprintf("%.60s", cmp.Or(name, a.Name))
	a.Exempt = a.Exempt || c.Identity.Agent
	return a
}

// ReadExempt adds the field exempt of a request, which may be nil. Its error is an *InputError.
func (c *PeerConfig) ReadExempt(given any) error {
	exempt, ok := ReadBoolean(given)
	if given != nil && !ok {
		return Invalid("exempt", "true or false", given)
	}
	c.Entry.Exempt = given != nil && exempt
	return nil
}

// AwayLimit is how many seconds a peer may be disconnected; nil: any time.
// A guest that has lost its connection has as long as its client retries.
func AwayLimit(cfg Config, invited, lost bool) *int {
	seconds, limit := cfg.PeerDisconnectedTimeout, InvitedTimeout
	if lost {
		limit = int(admit.Grace.Seconds())
	}

	if invited && (seconds == nil || *seconds > limit) {
		return &limit
	}
	return seconds
}
