package mixed

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// lastingCall has clients that reconnect as the SDKs do, behind a simulated load balancer.
type lastingCall struct {
	t       *testing.T
	cluster *spanlab.Cluster

	mu      sync.Mutex
	clients []*lastingClient
	avoided map[*spanlab.Node]bool
	turn    int
	closes  int
}

type lastingClient struct {
	spanlab.Account
	peer  *spanlab.Peer // nil while it reconnects
	at    *spanlab.Node
	track string
}

func startCall(t *testing.T, c *spanlab.Cluster, room string, clients int) *lastingCall {
	var accounts []spanlab.Account
	for range clients {
		accounts = append(accounts, c.Nodes[0].AddPeer(room))
	}
	return startCallOf(t, c, accounts)
}

func startCallOf(t *testing.T, c *spanlab.Cluster, accounts []spanlab.Account) *lastingCall {
	call := &lastingCall{t: t, cluster: c, avoided: map[*spanlab.Node]bool{}}
	for _, account := range accounts {
		call.clients = append(call.clients, &lastingClient{Account: account})
	}
	var running sync.WaitGroup
	for _, client := range call.clients {
		running.Go(func() { call.run(t.Context(), client) })
	}
	t.Cleanup(running.Wait)
	call.isWhole()
	return call
}

func (c *lastingCall) run(ctx context.Context, client *lastingClient) {
	for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
		c.mu.Lock()
		c.turn++
		at, track := c.cluster.Nodes[c.turn%len(c.cluster.Nodes)], fmt.Sprint("camera ", c.turn)
		avoided := c.avoided[at]
		c.mu.Unlock()
		if avoided {
			continue
		}
		p, err := c.cluster.Connect(at.Address, client.Account, nil, camera(track))
		if err != nil {
			if strings.Contains(err.Error(), "not found") && ctx.Err() == nil {
				c.t.Errorf("a client of the call is refused for good at %s: %v", at.Name, err)
			}
			continue
		}
		c.mu.Lock()
		client.peer, client.at, client.track = p, at, track
		c.mu.Unlock()
		select {
		case <-p.Done:
		case <-ctx.Done():
		}
		p.Leave()
		c.mu.Lock()
		client.peer = nil
		c.closes++
		c.mu.Unlock()
	}
}

// avoid keeps new websockets from a node.
func (c *lastingCall) avoid(n *spanlab.Node, avoided bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.avoided[n] = avoided
}

// snapshot returns the clients and the number of websockets that have closed.
func (c *lastingCall) snapshot() (clients []lastingClient, closes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, client := range c.clients {
		clients = append(clients, *client)
	}
	return clients, c.closes
}

// markDown closes the websockets of a node, as the balancer does when its checks fail.
func (c *lastingCall) markDown(n *spanlab.Node) {
	clients, _ := c.snapshot()
	for _, client := range clients {
		if client.peer != nil && client.at == n {
			client.peer.Leave()
		}
	}
}

// isWhole waits until every client receives current video, from a keyframe on, of every other.
func (c *lastingCall) isWhole() {
	c.t.Helper()
	since, missing := time.Now(), ""
	defer func() {
		if missing != "" {
			c.t.Log(missing)
		}
	}()
	testkit.Within(c.t, 2*spanlab.Limit, "all clients receive each other", func() bool {
		missing = c.missing(since)
		return missing == ""
	})
}

func (c *lastingCall) missing(since time.Time) string {
	clients, _ := c.snapshot()
	for _, viewer := range clients {
		if viewer.peer == nil || !viewer.peer.Open() {
			return viewer.Peer.ID + " is not connected"
		}
		for _, other := range clients {
			if r := viewer.peer.Received(other.track); other.Peer != viewer.Peer && (r.Keys == 0 || r.Last.Before(since) || time.Since(r.Last) > time.Second) {
				return fmt.Sprintf("%s at %s has %d keyframes of %s, and a last packet from %s", viewer.Peer.ID, viewer.at.Name, r.Keys, other.Peer.ID, r.Last)
			}
		}
	}
	return ""
}
