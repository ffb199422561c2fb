package spanlab

import (
	"fmt"
	"syscall"
)

// drop adds an output rule, until Host.Mend.
func (n *Node) drop(to *Node, match string) {
	n.t.Helper()
	n.Host.Nft(fmt.Sprintf("add table inet cut\nadd chain inet cut out { type filter hook output priority 0; }\n"+
		"add rule inet cut out ip daddr %s %s drop\n", to.Host.Addr(), match))
}

// DropData makes a one-way partition: the node still hears the other, because its TCP
// acknowledgements pass.
func (n *Node) DropData(to *Node) { n.drop(to, "meta length > 80") }

// DelayData is DropData for 150 ms, after which TCP retransmits. The kernel ends it, so a slow test
// cannot prolong it into a partition.
func (n *Node) DelayData(to *Node) {
	n.t.Helper()
	n.Host.Nft(fmt.Sprintf(`table inet delay {
		set receivers { type ipv4_addr; flags timeout; elements = { %s timeout 150ms }; }
		chain out { type filter hook output priority 0; ip daddr @receivers meta length > 80 drop; }
	}
`, to.Host.Addr()))
}

// DropUDP breaks the relay link to another node.
func (n *Node) DropUDP(to *Node) { n.drop(to, "meta l4proto udp") }

// Throttle limits what the machine sends, to a rate such as "200kbit".
func (n *Node) Throttle(rate string) {
	n.t.Helper()
	n.Host.Run("tc", "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "4kb", "latency", "500ms")
}

// Lose drops a share of the packets from other nodes, for the rest of the test.
func (n *Node) Lose(percent int) {
	n.t.Helper()
	n.Host.Nft(fmt.Sprintf("table inet loss { chain in { type filter hook input priority 0; "+
		"ip saddr 10.77.0.1-10.77.0.8 numgen random mod 100 < %d drop; }; }", percent))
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
