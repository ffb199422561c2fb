//go:build e2e

package mixed

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// The example keeps a websocket that gets pings, and replaces one that does not.
//
//fjord:soak waits for two silences in real time
func TestAgentExampleReplacesASilentWebsocket(t *testing.T) {
	c := spanlab.StartN(t, 1, map[string]string{"FJ_DIST_NODES": ""})
	n := c.Nodes[0]
	usePorts := func(ports string) {
		c.Clients.Run("sh", "-c", "echo "+ports+" > /proc/sys/net/ipv4/ip_local_port_range")
	}
	usePorts("40000 40999")
	echo := agentlab.StartSDK(t, c.Clients, "http://"+n.Address, "examples/agent/echo.js", n.MustPostRoom(t, "").ID)
	echo.WaitLog(t, agentlab.Limit, "is in room")
	testkit.During(t, 45*time.Second, "the agent opens no other websocket", func() bool { return len(n.Matches("New incoming agent WebSocket")) == 1 })

	usePorts("41000 41999")
	c.Clients.Nft("table inet forget { chain out { type filter hook output priority 0; tcp sport 40000-40999 drop; }; " +
		"chain in { type filter hook input priority 0; tcp dport 40000-40999 drop; }; }")
	testkit.Deadline(t, time.Minute, "the agent returns", func() bool { return len(echo.Matches("is in room")) == 2 })
}
