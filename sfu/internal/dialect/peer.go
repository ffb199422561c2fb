package dialect

import (
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/signal"
)

// Peer is a peer of a room, as its dialect uses it.
type Peer interface {
	Options() Options
	// Join begins a session. The client may be shown any error but ErrNotJoined.
	Join(Join) error
	// Client is that of the session which takes the client's next command: a successor that has yet
	// to negotiate, or else the current one. It is nil without a session.
	Client() Client
	// Leave ends the session.
	Leave()
	// SetLeaveReason precedes a Leave that the client has not asked for. Other clients get the reason.
	SetLeaveReason(reason string)
	// Retire ends the session of a client that will join again. The room keeps its place.
	Retire()
	// CountFailure counts and logs a failed negotiation. Without a detail, it only counts.
	CountFailure(cause, detail string)
}

// ErrNotJoined says that the peer has a session already, or that it or its room is closed.
var ErrNotJoined = errors.New("the peer cannot join")

// ErrClosed is sfu.ErrClosed. Session.SendPacket returns it after the session has ended.
var ErrClosed = errors.New("closed")

// Causes of a failed negotiation that the server determines itself.
const (
	CauseInvalidOffer = "invalid-offer"
	CauseTimeout      = "timeout"
)

// Options are what the backend and the cluster say about a peer.
type Options struct {
	ID, Room string
	Log      *slog.Logger
	// Standbys are for Connection.AddStandbys.
	Standbys []string
	// Takes and Lost are set for a client that offers once. See OfferOnce.
	Takes func(owner string) bool
	Lost  func()
}

// Join is all that the SFU needs to know about a client.
type Join struct {
	// Metadata are a json.RawMessage, an error that says why they are refused, or nil.
	Metadata  any
	Profile   connection.Profile
	Policy    subscription.Choice
	Selection *Selection            // nil: all tracks
	Messages  *signal.MessageCursor // nil: the client does not say which it has

	// Packets says that the client sends and receives each kind of Packet. It needs a policy without a pool.
	Packets bool
	// Decrypts says that the client may receive tracks that are encrypted end to end.
	Decrypts bool
	// Records exempts the client from the audiences of tracks. Only the backend may grant that. It counts
	// only while the rules lack grant.Known.
	Records bool

	// Rejoins says that the client joins again by itself after a loss. The room then keeps its place
	// for a while, and the client keeps the endpoints that are absent in the same way.
	Rejoins bool
	// Rejoin is the client's reason for giving up its previous connection, if it reports one.
	Rejoin struct{ Cause, Detail string }
	// Interrupted says that the client's call has stopped, so that each round trip counts.
	Interrupted bool
	// HasGCM says that an earlier connection of the client has used AES-GCM.
	HasGCM bool
	// Lost is set for a client without a socket. It is called when the last connection has ended,
	// instead of a crash of the peer. A further Join of such a client prepares a successor.
	Lost func()

	// Client is called once.
	Client func(Session) Client
	// RosterPages lets the roster of a client with a pool follow its join, in pages.
	RosterPages bool
	// ListsAllTracks has Publications include the tracks that the client may not receive. They are then
	// in order with the other updates, and the complete ones precede Joined and Arrived. It needs a Selection.
	ListsAllTracks bool
}

// Session is a joined peer, as its dialect uses it.
type Session interface {
	Connection() *connection.Connection
	Subscriptions() subscription.Policy
	// Receives reports whether the rules and the client's selection allow a track.
	Receives(*forward.Track) bool

	// SetMetadata takes the same as Join.Metadata. The client may be shown its error.
	SetMetadata(given any) error
	// ImposeMetadata is SetMetadata for a change by the backend, which the client's budget does not delay.
	ImposeMetadata(given any)
	// WhenAnnounced calls a function at once, or on the mailbox when the client's budget has let the room
	// announce the client's changes.
	WhenAnnounced(func())
	// MayAddTrack counts a new track, and reports false if the client is beyond its budget for those.
	MayAddTrack() bool
	// Select replaces the client's selection.
	Select(Selection)
	// Send passes a message to one endpoint, or with "" to all others. It calls result on the mailbox.
	Send(to string, message json.RawMessage, result func(Sent))
	// SendPacket sets From, and keeps Payload and To. Any goroutine may call it. A reliable packet blocks
	// while the sender is too fast for a receiver, at most until the session ends, so it must not come from the mailbox.
	// A lossy one never blocks, and returns nil if it is dropped.
	SendPacket(Packet) error
	// SendCaption is only for a client that the backend has made an agent. Its error may be logged.
	SendCaption(Caption) error

	// Changing must precede anything that changes what the client knows. It withdraws the checkpoint.
	Changing()
	// Now is the monotonic time of After, in nanoseconds.
	Now() int64
	// After calls a function on the mailbox after a delay, unless the session has ended.
	After(time.Duration, func())
	// AfterAtMost is After for periodic work. It may come a little earlier, together with that of other sessions.
	AfterAtMost(d time.Duration, fn func())
	// Post calls a function on the mailbox, unless the session has ended. Any goroutine may call it.
	Post(func())
	// AbortMove leads to Mover.CancelMove, unless the client has switched already.
	AbortMove(cause error)
	// Fail ends the session.
	Fail(error)
}

// Refusal says why a message was not sent; empty: it was.
type Refusal string

// Refusals.
const (
	NotPermitted Refusal = signal.MessageNotPermitted
	TooLarge     Refusal = signal.MessageTooLarge
	TooFast      Refusal = signal.MessageTooFast
	NoReceiver   Refusal = signal.MessageNoReceiver
	// Unconfirmed says that the message may not arrive. Released clients know this code.
	Unconfirmed Refusal = "not-connected"
)

// MaxMessage is the size of the largest message, in bytes of JSON.
const MaxMessage = signal.MaxMessage

// These values are the same in every dialect.
type (
	// Permissions says what a peer may do.
	Permissions = signal.Permissions
	// Identity is what the backend says about a peer.
	Identity = signal.Identity
	// Selection is what a client wants to receive.
	Selection = signal.Selection
)
