package dialect

import (
	"encoding/json"
	"errors"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/transport"
)

// Factory makes the dialect of a peer, or says why the peer's options do not suit it.
type Factory func(Peer) (Dialect, error)

// Dialect is the signaling of one peer. It outlasts the peer's sessions.
type Dialect interface {
	// Attach says where frames for the client go; nil: it has no socket.
	Attach(send func(frame []byte))
	// Receive decodes a frame on the caller's goroutine. The peer runs handle on its mailbox.
	Receive(frame []byte) (handle func(), err error)
	Continuity
}

// Continuity keeps a session when its client changes sockets or nodes. A dialect that cannot do that
// embeds NoContinuity.
type Continuity interface {
	// Resumable reports whether the session may continue on another socket. Any goroutine may call it.
	Resumable() bool
	// Reattach is Attach for a client that may resume. It is called like Receive.
	Reattach(send func(frame []byte)) (handle func())
	// Skip replaces Receive for a frame that the peer refuses.
	Skip()
	// Restore is the Join of a session that another node has saved with Mover.Snapshot.
	Restore(snapshot json.RawMessage) (Join, error)
	// Expect takes the result of Mover.Stop before the first Receive on this node, on any goroutine.
	Expect(report json.RawMessage)
}

// NoContinuity is the Continuity of a dialect whose sessions end with their socket and their node.
type NoContinuity struct{}

// Resumable implements Continuity.
func (NoContinuity) Resumable() bool { return false }

// Reattach implements Continuity.
func (NoContinuity) Reattach(func([]byte)) func() { return func() {} }

// Skip implements Continuity.
func (NoContinuity) Skip() {}

// Restore implements Continuity.
func (NoContinuity) Restore(json.RawMessage) (Join, error) {
	return Join{}, errors.New("the sessions of this protocol cannot move")
}

// Expect implements Continuity.
func (NoContinuity) Expect(json.RawMessage) {}

// Client is the signaling of one session. Its first Update is Joined, PoolJoined or Successor, or
// Arrived after a move. It ignores what its protocol cannot express.
type Client interface {
	Room(Update)
	Subscription(subscription.Event)
	Connection(connection.Event)
	Media(forward.Event)
	// Negotiating reports whether an offer is awaited, or an answer is not applied yet.
	Negotiating() bool
	// Mover is nil if the session cannot move. Any goroutine may call it.
	Mover() Mover
}

// Mover is the signaling of a move to another node.
//
// The results of Snapshot, Report and Stop must encode as JSON objects. Their fields share an object
// with those of the connection, the subscriptions and the session, so their names must differ.
type Mover interface {
	// BeginMove has the client restart ICE with the TURN servers of the other node. It passes that
	// offer to Connection.Hold, and then to held; nil if there is no transport. No other negotiation
	// begins until CancelMove.
	BeginMove(servers []connection.Server, held func(*connection.Negotiation))
	// AnswerMove answers the held offer with the ICE credentials of the other node.
	AnswerMove(transport.Local)
	// CancelMove brings the client back to this node.
	CancelMove()

	// Snapshot is what Continuity.Restore needs.
	Snapshot() any
	// Report is what Continue needs.
	Report() any
	// Stop is Report that ends all signaling of this node.
	Stop() any
	// Continue takes the report. With recovering, the other node was lost, and the client must negotiate.
	Continue(report json.RawMessage, recovering bool) error
}
