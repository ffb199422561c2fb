package members

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/command"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
)

// Timeouts of calls on a LAN. View.Margin extends them for distant members.
const (
	UsageLimit   = 500 * time.Millisecond // the default for a member's usage
	FindLimit    = 500 * time.Millisecond // for a hint, and for a member that has timed out lately
	SearchLimit  = 2 * time.Second        // for a lookup
	ListLimit    = 2 * time.Second        // for a member's rooms
	ForwardLimit = 5 * time.Second        // for a request that is passed on; it is Fishjam's limit
)

// Client calls members in the format that each understands, which it finds out by a probe.
type Client struct {
	fishjam.Client
	members  *View
	group    *run.Group
	log      *slog.Logger
	trouble  *logx.Repeats
	observer Observer
	pings    atomic.Int32 // that await a response
}

// Observer learns what probes and pings find out. Its methods may block, and a probe ends only after them.
type Observer interface {
	// FoundFjord comes before the View shows that a node is a Fjord node.
	FoundFjord(ctx context.Context, name string)
	// Probed comes after the View shows a media server, and before it is Identified. info is zero unless server.Fjord.
	Probed(ctx context.Context, server fishjam.Remote, info fishjam.Info)
	// Recovered says that a suspect node responds again on the same connection.
	Recovered(ctx context.Context, name string)
}

// NewClient makes one. Subscribe must follow before a member connects.
func NewClient(n fishjam.Node, members *View, group *run.Group, log *slog.Logger) *Client {
	return &Client{Client: fishjam.NewClient(n), members: members, group: group, log: log, trouble: logx.NewRepeats(log)}
}

// Subscribe sets the only Observer, so that one function states the order of what follows a probe.
func (c *Client) Subscribe(o Observer) { c.observer = o }

// RemoteOf is how to talk to a node. One whose link has just gone fails when it is called.
func (c *Client) RemoteOf(ctx context.Context, name string) fishjam.Remote {
	c.AwaitProbes(ctx, func(x *Node) bool { return x.Node == name })
	if to, linked := c.members.Remote(name); linked {
		return to
	}
	return fishjam.Remote{Node: name, Dialect: fishjam.Main}
}

// LogFailure logs that a member failed, once an hour for each way in which it does.
func (c *Client) LogFailure(level slog.Level, message, name string, err error) {
	text := fishjam.Explain(err)
	c.trouble.Log(level, name+" "+message+" "+text, message, "node", name, "error", text)
}

// RoomsOn returns the rooms of another node, in the format that it understands.
func (c *Client) RoomsOn(on fishjam.Remote) command.Rooms {
	if !on.Commands {
		return c.Rooms(on)
	}
	return command.Client(func(ctx context.Context, request []byte) ([]byte, error) {
		return c.Ask(ctx, on.Node, command.Request, request)
	})
}

// Neighbours asks nodes for erlang:nodes/0. One that does not respond within ListLimit is missing.
func (c *Client) Neighbours(ctx context.Context, names []string) map[string][]string {
	ctx, cancel := context.WithTimeout(ctx, ListLimit+c.members.MaxMargin())
	defer cancel()
	var (
		mu    sync.Mutex
		found = map[string][]string{}
		g     run.Parallel
	)
	for _, name := range names {
		g.Go(func() error {
			if list, err := c.Nodes(ctx, name); err == nil {
				mu.Lock()
				defer mu.Unlock()
				found[name] = list
			}
			return nil
		})
	}
	_ = g.Wait() // never fails
	return found
}
