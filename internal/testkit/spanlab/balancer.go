package spanlab

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// The limits of a check by the manual's HAProxy: for its connection, and then for the response.
const (
	connectTimeout = 500 * time.Millisecond
	checkTimeout   = 5 * time.Second
)

// simulateBalancer passes each connection to the first node whose balancer check succeeds at that moment.
// Unlike HAProxy, it does not close the connections of a silent node.
func (c *Cluster) simulateBalancer(preferred *Node) {
	c.t.Helper()
	addresses := c.Addresses(cmp.Or(preferred, c.Nodes[0]))
	c.serveBalancer(func() []string { return addresses }, c.passesCheck)
}

// StartSlowBalancer starts a balancer that uses the nodes in turn, and checks them only at an interval. It
// retries a refused connection at the next node. uses reports whether a node has passed its last check.
func (c *Cluster) StartSlowBalancer(interval time.Duration) (uses func(*Node) bool) {
	c.t.Helper()
	if !testkit.Simulated() {
		c.StartBalancer(nil, fmt.Sprintf("inter %d", interval.Milliseconds()))
		return c.BalancerUses
	}
	var failed sync.Map // by address
	var checks sync.WaitGroup
	c.t.Cleanup(checks.Wait)
	for _, address := range c.Addresses(c.Nodes[0]) {
		checks.Go(func() {
			for ; c.t.Context().Err() == nil; time.Sleep(interval) {
				failed.Store(address, !c.passesCheck(address))
			}
		})
	}
	passed := func(address string) bool {
		fails, _ := failed.Load(address)
		return fails != true
	}
	var turn atomic.Int64
	c.serveBalancer(func() []string { return c.Addresses(c.Nodes[int(turn.Add(1))%len(c.Nodes)]) }, passed)
	return func(n *Node) bool { return passed(n.Address) }
}

func (c *Cluster) passesCheck(address string) bool {
	check := testkit.ReachFrom(c.Clients, "http://"+address, nil)
	check.Client().Transport = &http.Transport{
		DisableKeepAlives:     true,
		ResponseHeaderTimeout: checkTimeout,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, connectTimeout)
			defer cancel()
			return c.Clients.Dial(ctx, network, address)
		},
	}
	status, _, _ := check.Do(http.MethodGet, "/livez?balancer", "")
	return status == http.StatusOK
}

// serveBalancer passes each connection to the first address that is usable and accepts it.
func (c *Cluster) serveBalancer(order func() []string, usable func(address string) bool) {
	c.t.Helper()
	l, err := c.Clients.Listen("tcp", Balancer)
	if err != nil {
		c.t.Fatal(err)
	}
	var running sync.WaitGroup
	c.t.Cleanup(func() { _ = l.Close(); running.Wait() })
	running.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { c.balance(client, order(), usable) })
		}
	})
}

func (c *Cluster) balance(client net.Conn, addresses []string, usable func(address string) bool) {
	defer client.Close()
	for _, address := range addresses {
		if !usable(address) {
			continue
		}
		node, err := c.Clients.Dial(c.t.Context(), "tcp", address)
		if err != nil {
			continue
		}
		closeBoth := func() { _, _ = client.Close(), node.Close() }
		defer context.AfterFunc(c.t.Context(), closeBoth)()
		var copying sync.WaitGroup
		copying.Go(func() { _, _ = io.Copy(node, client); closeBoth() })
		copying.Go(func() { _, _ = io.Copy(client, node); closeBoth() })
		copying.Wait()
		return
	}
}
