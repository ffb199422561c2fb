package testkit

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/simnet"
)

// Host is one machine of a Lab: a network namespace with its own resolver
// and hosts file, or a simulated host.
type Host struct {
	Addresses []netip.Addr // in the order given to AddHost
	Simulated *simnet.Host // nil for a network namespace

	t       testing.TB
	netns   string
	sockets *simnet.Process // of the test on a simulated host
}

// Addr is the host's first address.
func (h *Host) Addr() string { return h.Addresses[0].String() }

// SetResolver makes the address the only name server in the host's
// /etc/resolv.conf (of processes started from now on), and adds the lines.
func (h *Host) SetResolver(address string, lines ...string) {
	lines = append([]string{"nameserver " + address, "options timeout:1 attempts:1"}, lines...)
	h.write("resolv.conf", strings.Join(lines, "\n")+"\n")
}

// SetHosts replaces the host's /etc/hosts (of processes started from now on).
func (h *Host) SetHosts(lines ...string) {
	h.write("hosts", strings.Join(lines, "\n")+"\n")
}

// write puts a file where ip-netns(8) looks for what it mounts over /etc.
func (h *Host) write(name, text string) {
	h.t.Helper()
	needReal(h.t, "/etc/"+name)
	dir := filepath.Join("/etc/netns", h.netns)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		h.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
		h.t.Fatal(err)
	}
}

// Run runs a command on the host and returns its output; failing fails the test.
func (h *Host) Run(name string, args ...string) string {
	h.t.Helper()
	out, err := h.Try(name, args...)
	if err != nil {
		h.t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return out
}

// Try is Run for commands that may fail.
func (h *Host) Try(name string, args ...string) (string, error) {
	needReal(h.t, name)
	out, err := exec.Command("ip", append([]string{"netns", "exec", h.netns, name}, args...)...).CombinedOutput()
	return string(out), err
}

// Under is the command line that runs a program on the host, with the host's resolver and hosts file.
func (h *Host) Under() []string { return []string{"ip", "netns", "exec", h.netns} }

// WaitSteady waits until the kernel has given a new host its link-local IPv6 address, which takes up
// to three seconds. When an address appears, Chromium fails all open requests (ERR_NETWORK_CHANGED).
func (h *Host) WaitSteady() {
	h.t.Helper()
	Within(h.t, 30*time.Second, "the host has all its addresses", func() bool {
		state := h.Run("ip", "address", "show", "eth0")
		up := strings.Contains(state, "state UP") || strings.Contains(state, "POINTOPOINT") // a TUN device reports no state
		return up && !strings.Contains(state, "tentative")
	})
}

// Nft feeds rules to nft(8) on the host.
func (h *Host) Nft(rules string) {
	h.t.Helper()
	needReal(h.t, "nft")
	cmd := exec.Command("ip", "netns", "exec", h.netns, "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(rules)
	if out, err := cmd.CombinedOutput(); err != nil {
		h.t.Fatalf("nft: %v\n%s\n%s", err, out, rules)
	}
}

// Cut drops every packet from and to the peer, silently, until Mend.
func (h *Host) Cut(peer *Host) {
	h.t.Helper()
	if h.Simulated != nil {
		h.Simulated.Drop(involves(peer))
		return
	}
	var rules strings.Builder
	rules.WriteString("add table inet cut\n" +
		"add chain inet cut in { type filter hook input priority 0; }\n" +
		"add chain inet cut out { type filter hook output priority 0; }\n")
	for _, a := range peer.Addresses {
		family := "ip"
		if a.Is6() {
			family = "ip6"
		}
		fmt.Fprintf(&rules, "add rule inet cut in %s saddr %s drop\nadd rule inet cut out %s daddr %s drop\n", family, a, family, a)
	}
	h.Nft(rules.String())
}

// Reset refuses every TCP packet from and to the peer, on either side, until Mend.
func (h *Host) Reset(peer *Host) {
	h.t.Helper()
	if h.Simulated != nil {
		h.Simulated.Reject(func(p simnet.Packet) bool { return !p.UDP && involves(peer)(p) })
		return
	}
	h.Nft(fmt.Sprintf("add table inet cut\n"+
		"add chain inet cut in { type filter hook input priority 0; }\n"+
		"add chain inet cut out { type filter hook output priority 0; }\n"+
		"add rule inet cut in ip saddr %[1]s meta l4proto tcp reject with tcp reset\n"+
		"add rule inet cut out ip daddr %[1]s meta l4proto tcp reject with tcp reset\n", peer.Addr()))
}

// Mend undoes every Cut and Reset of this host.
func (h *Host) Mend() {
	h.t.Helper()
	if h.Simulated != nil {
		h.Simulated.ClearRules()
		return
	}
	h.Nft("delete table inet cut\n")
}

// Dial connects from inside the host; address must be an IP literal with a port.
func (h *Host) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if h.Simulated != nil {
		return h.sockets.Dial(ctx, &net.Dialer{}, network, address)
	}
	var conn net.Conn
	err := h.Inside(func() error {
		var err error
		conn, err = (&net.Dialer{}).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// Listen listens inside the host.
func (h *Host) Listen(network, address string) (net.Listener, error) {
	if h.Simulated != nil {
		return h.sockets.Listen(context.Background(), nil, network, address)
	}
	var l net.Listener
	err := h.Inside(func() error {
		var err error
		l, err = net.Listen(network, address)
		return err
	})
	return l, err
}

// Inside runs f on a thread that is in the host's network namespace. Sockets
// keep the namespace they were made in, so f may hand them out. If the thread
// cannot return it stays locked and ends with its goroutine.
func (h *Host) Inside(f func() error) error {
	done := make(chan error, 1)
	beside("in "+h.netns, func() { done <- h.switched(f) })
	return <-done
}

// Has says whether a process is in the host's network.
func (h *Host) Has(pid string) bool {
	out, err := exec.Command("ip", "netns", "pids", h.netns).Output()
	return err == nil && slices.Contains(strings.Fields(string(out)), pid)
}
