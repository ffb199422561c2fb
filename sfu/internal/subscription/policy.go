package subscription

import (
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// Policy is the subscriptions of one connection.
type Policy interface {
	// Admit takes the tracks that the room has when the client joins, and returns those that got a
	// slot. It causes no Added event: the owner reports them with the roster.
	Admit(tracks []*forward.Track) []*forward.Track
	// Apply takes a change in the room, the rules, the client or the negotiation.
	Apply(Change)
	// Has reports whether a track has a slot.
	Has(*forward.Track) bool
	// Streams reports whether the stream of a track has started.
	Streams(trackID string) bool
	// Awaited lists the endpoints whose tracks keep their slots while they may return.
	Awaited() []string

	// Lines is how many m-lines the client needs for receiving. The counts never fall.
	Lines() Lines
	// Reply answers the m-lines of an offer on which the client receives. Its results are by mid.
	// tracks has the id of each track that the client may map to an m-line for good.
	Reply(o jsep.Offer, sdp string) (replies map[string]jsep.Reply, tracks map[string]string, err error)

	// Save describes the slots, and leaves their streams running.
	Save() State
	// Stop is Save that ends all streams for good and adds their last numbers, for a move.
	Stop() State
	// Close ends all streams.
	Close()
}

// Lines counts m-lines by kind.
type Lines struct{ Audio, Video int }

// Choice selects a policy. The zero value gives each track an m-line.
type Choice struct {
	// Pool selects a pool of this size.
	Pool *PoolSize
	// Fixed selects the fixed policy. It says whose tracks the client gets, of those that the room has
	// before the client offers.
	Fixed func(owner string) bool
	// Style is for Config.
	Style Style
}

// Style is what a client expects of m-lines that each carry one track.
type Style struct {
	// MSID returns a track's stream id and track id, separated by a space; nil: they are random.
	MSID func(*forward.Track) string
	// FreshLines reuses an m-line only when no further one fits.
	FreshLines bool
	// Stereo marks the m-line of a stereo track with sprop-stereo.
	Stereo bool
}

// Config connects a policy to its session.
type Config struct {
	// Peer is the client's endpoint.
	Peer   string
	Log    *slog.Logger
	Sender Sender
	Style  Style
	// Receives reports whether the rules and the client's selection allow a track.
	Receives func(*forward.Track) bool
	// Negotiating reports whether an offer is awaited, or an answer is not applied yet.
	Negotiating func() bool
	// After calls a function on the mailbox after a delay, unless the session has ended.
	After  func(time.Duration, func())
	Notify func(Event)
}

// Sender is the part of a forward.Link that a policy uses.
type Sender interface {
	Now() int64
	CNAME() string
	CanSend() bool
	Subscribe(forward.Subscription) (stream forward.Stream, running bool)
}

// New returns a policy without tracks.
func New(choice Choice, c Config) Policy {
	t := newTable(c)
	switch {
	case choice.Fixed != nil:
		return &fixed{table: t, takes: choice.Fixed}
	case choice.Pool != nil:
		return newPool(t, *choice.Pool)
	}
	return &perTrack{table: t}
}
