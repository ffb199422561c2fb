package testkit

import (
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/testkit/simnet"
)

// The sizes of the IP and transport headers. Linux adds timestamps to TCP.
const udpHeaders, tcpHeaders = 28, 52

// Packets selects traffic of a host: what it sends if To is set, and otherwise what it receives.
type Packets struct {
	From, To         *Host
	UDP              bool // only UDP
	LongerThan       int  // bytes, with the headers
	ExceptSourcePort uint16
}

// Drop silently drops packets, until `Mend`.
func (h *Host) Drop(p Packets) {
	h.t.Helper()
	if h.Simulated != nil {
		h.Simulated.Drop(func(packet simnet.Packet) bool { return p.match(h, packet) })
		return
	}
	h.addRule("cut", p, "drop")
}

// Count returns a function that reads how many bytes of some packets have passed, with their headers. A host has one
// such counter, and `Mend` ends a simulated one.
func (h *Host) Count(p Packets) (bytes func() int) {
	h.t.Helper()
	if h.Simulated != nil {
		var count atomic.Int64
		h.Simulated.Drop(func(packet simnet.Packet) bool {
			if p.match(h, packet) {
				count.Add(int64(length(packet)))
			}
			return false
		})
		return func() int { return int(count.Load()) }
	}
	h.addRule("count", p, "counter")
	return func() (bytes int) {
		_, text, _ := strings.Cut(h.Run("nft", "list", "table", "inet", "count"), "bytes ")
		_, _ = fmt.Sscan(text, &bytes) // 0 without a number
		return bytes
	}
}

func (h *Host) addRule(table string, p Packets, action string) {
	h.t.Helper()
	chain, hook, rule := "in", "input", []string{}
	if p.To != nil {
		chain, hook, rule = "out", "output", append(rule, "ip daddr "+p.To.Addr())
	}
	if p.From != nil {
		rule = append(rule, "ip saddr "+p.From.Addr())
	}
	if p.UDP {
		rule = append(rule, "meta l4proto udp")
	}
	if p.LongerThan > 0 {
		rule = append(rule, fmt.Sprint("meta length > ", p.LongerThan))
	}
	if p.ExceptSourcePort != 0 {
		rule = append(rule, fmt.Sprint("th sport != ", p.ExceptSourcePort))
	}
	h.Nft(fmt.Sprintf("add table inet %[1]s\nadd chain inet %[1]s %[2]s { type filter hook %[3]s priority 0; }\nadd rule inet %[1]s %[2]s %[4]s %[5]s\n",
		table, chain, hook, strings.Join(rule, " "), action))
}

func (p Packets) match(at *Host, packet simnet.Packet) bool {
	to := at
	if p.To != nil {
		to = p.To
	}
	return packet.To.Addr() == to.Addresses[0] && (p.From == nil || packet.From.Addr() == p.From.Addresses[0]) &&
		(packet.UDP || !p.UDP) && length(packet) > p.LongerThan && packet.From.Port() != p.ExceptSourcePort
}

func length(p simnet.Packet) int {
	if p.UDP {
		return p.Size + udpHeaders
	}
	return p.Size + tcpHeaders
}

// involves matches the simulated packets from and to a host.
func involves(peer *Host) func(simnet.Packet) bool {
	return func(p simnet.Packet) bool {
		return p.From.Addr() == peer.Addresses[0] || p.To.Addr() == peer.Addresses[0]
	}
}
