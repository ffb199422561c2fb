package spanlab

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// connectTimeout is that of the manual's HAProxy.
const connectTimeout = 500 * time.Millisecond

// simulateBalancer passes each connection to the first node whose balancer check succeeds at that moment.
// Unlike HAProxy, it does not close the connections of a silent node.
func (c *Cluster) simulateBalancer(preferred *Node) {
	c.t.Helper()
	l, err := c.Clients.Listen("tcp", Balancer)
	if err != nil {
		c.t.Fatal(err)
	}
	addresses := c.Addresses(cmp.Or(preferred, c.Nodes[0]))
	var running sync.WaitGroup
	c.t.Cleanup(func() { _ = l.Close(); running.Wait() })
	running.Go(func() {
		for {
			client, err := l.Accept()
			if err != nil {
				return
			}
			running.Go(func() { c.balance(client, addresses) })
		}
	})
}

func (c *Cluster) balance(client net.Conn, addresses []string) {
	defer client.Close()
	for _, address := range addresses {
		check := testkit.ReachFrom(c.Clients, "http://"+address, nil)
		check.Client().Timeout = connectTimeout
		if status, _, _ := check.Do(http.MethodGet, "/livez?balancer", ""); status != http.StatusOK {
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
