package mixed

import (
	"fmt"
	"maps"
	"net"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// hosts adds so many machines that ask the name server ns (nil: none).
func hosts(lab *testkit.Lab, ns *testkit.Host, pattern string, count int) (all []*testkit.Host) {
	for i := range count {
		h := lab.AddHost(fmt.Sprintf(pattern, i+1))
		if ns != nil {
			h.SetResolver(ns.Addr())
		}
		all = append(all, h)
	}
	return all
}

// on starts a Fjord node called base@address on a machine.
func on(t *testing.T, h *testkit.Host, base string, more map[string]string) *testkit.Fjord {
	t.Helper()
	any := "0.0.0.0"
	if h.Addresses[0].Is6() {
		any = "::"
	}
	env := map[string]string{
		"FJ_IP": any, "FJ_HOST": net.JoinHostPort(h.Addr(), "8080"), "FJ_DIST_ENABLED": "true", "FJ_DIST_MODE": "name",
		"FJ_DIST_NODE_NAME": base + "@" + h.Addr(), "FJ_DIST_EPMD": "embedded", "FJ_RPC_TIMEOUT": longRPCTimeout,
	}
	maps.Copy(env, more)
	return testkit.StartFjord(t, testkit.FjordOptions{Name: base + "@" + h.Addr(), Host: h, IP: h.Addr(), Env: env})
}
