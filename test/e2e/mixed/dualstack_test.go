//go:build e2e

package mixed

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// DNS gives an IPv4 and an IPv6 address for each machine of a dual-stack network. Each
// node is linked once, under one name, and nobody misses the other.
func TestDualStack(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	ns := lab.AddHost("10.77.0.53/24")
	dns := testkit.StartDNS(t, ns)
	var nodes []*testkit.Fjord
	var hosts []*testkit.Host
	var addresses []string
	for i := 1; i <= 3; i++ {
		h := lab.AddHost(fmt.Sprintf("10.77.0.%d/24", i), fmt.Sprintf("fd77::%d/64", i))
		h.SetResolver(ns.Addr())
		hosts = append(hosts, h)
		for _, a := range h.Addresses {
			addresses = append(addresses, a.String())
		}
		dns.Set(t, dnsName, addresses...)
		nodes = append(nodes, on(t, h, "app", checked(byDNS("1000"))))
	}
	testkit.WaitMesh(t, 5*time.Second, nodes...)
	// The first node learns of the last one's addresses at its next DNS poll, and lists them until it has dialled them.
	nodes[0].WaitLog(t, 10*time.Second, `"app@fd77::3" is another address`)
	complete := func(h *testkit.Host) func() bool {
		return func() bool {
			out, err := h.Try("env", "FJ_PORT=8080", "FJ_SERVER_API_TOKEN="+checkedToken, testkit.Binary(t), "check", "--peers")
			return err == nil && strings.Contains(out, "3 members") && !strings.Contains(out, "fd77::")
		}
	}
	for _, h := range hosts {
		testkit.Within(t, 10*time.Second, "nobody is missing", complete(h))
	}
	testkit.During(t, 3*time.Second, "that nobody is missing", complete(hosts[0]))
	for _, n := range nodes {
		if lines := n.Matches(`.*unable to connect to :"app@fd77::[0-9]+": wrong_node.*`); len(lines) != 0 {
			t.Errorf("%s: %q", n.Name, lines)
		}
	}
}
