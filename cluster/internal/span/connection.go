package span

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/room"
)

// Close codes of websockets. After 1012, "service restart", clients that reconnect come back at once.
const (
	closeNormal  = 1000
	closeRestart = 1012
	reasonMoved  = "Node lost, connect again"
)

// connection is the socket of a peer whose seat is here. Both the Service and the local room close
// sockets; the first reason counts.
type connection struct {
	room.PeerSink
	generation  replica.Stamp
	former      []room.Track
	willResume  func()
	closed      sync.Once
	interrupted bool // while it was joining; guarded by Service.mu
	reason      atomic.Pointer[room.Disconnect]
}

// endsBecause gives the local room a reason that it cannot see. The first one counts.
func (c *connection) endsBecause(reason room.Disconnect) { c.reason.CompareAndSwap(nil, &reason) }

// Interruption implements room.Interrupted.
func (c *connection) Interruption() room.Disconnect {
	if reason := c.reason.Load(); reason != nil {
		return *reason
	}
	return ""
}

func (c *connection) Close(code int, reason string) {
	c.closed.Do(func() { c.PeerSink.Close(code, reason) })
}

func (c *connection) FormerTracks() []room.Track       { return c.former }
func (c *connection) WillResume()                      { c.willResume() }
func (c *connection) IsAgent() bool                    { return room.IsAgent(c.PeerSink) }
func (c *connection) ClientID() string                 { return room.ClientID(c.PeerSink) }
func (c *connection) Answers(ctx context.Context) bool { return room.Answers(ctx, c.PeerSink) }

type oneOfferConnection struct {
	*connection
	room.OneOffer
}
