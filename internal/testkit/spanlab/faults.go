package spanlab

import (
	"fmt"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
)

// DropData drops all but the smallest packets to another node. The node still hears the other, because
// its TCP acknowledgements pass. So do the pings of its relay link.
func (n *Node) DropData(to *Node) { n.Host.Drop(testkit.Packets{To: to.Host, LongerThan: 80}) }

// CutOneWay makes a one-way partition: it is DropData, but no UDP passes either.
func (n *Node) CutOneWay(to *Node) { n.DropData(to); n.DropUDP(to) }

// DelayData is DropData for 150 ms, after which TCP retransmits. The kernel ends it, so a slow test
// cannot prolong it into a partition.
func (n *Node) DelayData(to *Node) {
	n.t.Helper()
	if host := n.Host.Simulated; host != nil {
		until := time.Now().Add(150 * time.Millisecond)
		host.Drop(func(p simnet.Packet) bool {
			return p.To.Addr() == to.Host.Simulated.Addr && p.Size > 0 && time.Now().Before(until)
		})
		return
	}
	n.Host.Nft(fmt.Sprintf(`table inet delay {
		set receivers { type ipv4_addr; flags timeout; elements = { %s timeout 150ms }; }
		chain out { type filter hook output priority 0; ip daddr @receivers meta length > 80 drop; }
	}
`, to.Host.Addr()))
}

// DropUDP breaks the relay link to another node.
func (n *Node) DropUDP(to *Node) { n.Host.Drop(testkit.Packets{To: to.Host, UDP: true}) }

// Throttle limits what the machine sends, to kilobits per second. A simulation limits each of its links to the other nodes.
func (n *Node) Throttle(kbps int) {
	n.t.Helper()
	if host := n.Host.Simulated; host != nil {
		for _, other := range n.cluster.Others(n) {
			host.SetLink(other.Host.Simulated, netem.Shape{Delay: testkit.LANDelay, Kbps: float64(kbps), Queue: 500})
		}
		return
	}
	n.Host.Run("tc", "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", fmt.Sprint(kbps, "kbit"), "burst", "4kb", "latency", "500ms")
}

// Lose drops a share of the packets from other nodes, for the rest of the test.
func (n *Node) Lose(percent int) {
	n.t.Helper()
	if host := n.Host.Simulated; host != nil {
		for _, other := range n.cluster.Others(n) {
			other.Host.Simulated.SetLink(host, netem.Shape{Delay: testkit.LANDelay, Loss: float64(percent)})
		}
		return
	}
	n.Host.Nft(fmt.Sprintf("table inet loss { chain in { type filter hook input priority 0; "+
		"ip saddr 10.77.0.1-10.77.0.8 numgen random mod 100 < %d drop; }; }", percent))
}

// Freeze stops the node's process, and the test calls resume after lasts. A simulation cannot stop goroutines, so it
// stalls the node's disk and links instead: other machines see the same, but the node's timers still fire.
func (c *Cluster) Freeze(n *Node, lasts time.Duration) (resume func()) {
	c.t.Helper()
	host := n.Host.Simulated
	if host == nil {
		n.Signal(c.t, syscall.SIGSTOP)
		return func() { n.Signal(c.t, syscall.SIGCONT) }
	}
	host.StallDisk(lasts)
	host.StallLink(c.Clients.Simulated, lasts)
	for _, other := range c.Others(n) {
		host.StallLink(other.Host.Simulated, lasts)
	}
	return func() {}
}

// Terminate stops the node gracefully, and waits for its exit.
func (n *Node) Terminate() {
	n.t.Helper()
	n.Signal(n.t, syscall.SIGTERM)
	n.WaitExit(n.t, 3*Limit)
}

// Status makes a request and returns its status; 0 if there is no response.
func (n *Node) Status(method, path, body string) int {
	status, _, _ := n.Do(method, path, body)
	return status
}
