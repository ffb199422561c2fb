//go:build e2e

// Package netns runs clusters of machines made of network namespaces.
package netns

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/testkit"
)

// dnsName is the name that the labs' name server resolves to all nodes.
const dnsName = "app.internal"

// longRPCTimeout is FJ_RPC_TIMEOUT where a test asserts which node gets a room. With the default, a
// member that stalls for half a second is left out.
const longRPCTimeout = "5s"

// node starts a node on a host, reachable from the others.
func node(t *testing.T, h *testkit.Host, more map[string]string) *testkit.Fjord {
	t.Helper()
	return nodeUnder(t, h, more)
}

// nodeUnder is node, run by a program; see FjordOptions.Under.
func nodeUnder(t *testing.T, h *testkit.Host, more map[string]string, under ...string) *testkit.Fjord {
	t.Helper()
	any := "0.0.0.0"
	if h.Addresses[0].Is6() {
		any = "::"
	}
	env := map[string]string{
		"FJ_IP": any, "FJ_HOST": net.JoinHostPort(h.Addr(), "8080"),
		"FJ_DIST_ENABLED": "true", "FJ_DIST_MODE": "name",
		"FJ_DIST_MIN_PORT": "9000", "FJ_DIST_MAX_PORT": "9000",
	}
	maps.Copy(env, more)
	return testkit.StartFjord(t, testkit.FjordOptions{Name: "node " + h.Addr(), Host: h, IP: h.Addr(), Env: env, Under: under})
}

// dnsNode starts a node that finds the others by DNS and takes its name from
// its address.
func dnsNode(t *testing.T, h *testkit.Host) *testkit.Fjord {
	t.Helper()
	return node(t, h, map[string]string{"FJ_DIST_STRATEGY_NAME": "DNS", "FJ_DIST_QUERY": dnsName, "FJ_RPC_TIMEOUT": longRPCTimeout})
}

// members waits until a node knows so many media servers, itself included, and leaves none of them
// out. A node connects before it has started its services, and gets no rooms until it is probed again.
func members(t *testing.T, f *testkit.Fjord, count int) {
	t.Helper()
	testkit.Within(t, 3*time.Second, fmt.Sprintf("%s knows %d members", f.API, count), func() bool {
		var answer struct{ Data httpapi.ClusterReport }
		_, body, err := f.Do(http.MethodGet, "/cluster", "")
		return err == nil && json.Unmarshal([]byte(body), &answer) == nil && answer.Data.Members == count &&
			!slices.ContainsFunc(answer.Data.Nodes, func(n httpapi.ClusterNode) bool { return n.LeftOut })
	})
}
