//go:build e2e

package browser

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	lkKey    = "testkey"
	lkSecret = "a-secret-of-livekit-tokens-for-tests-only"
	lkKeys   = lkKey + ": " + lkSecret
)

// lkControl is the path of a livekit-server that runs in place of Fjord, or "".
func lkControl() string { return os.Getenv("FJORD_LIVEKIT_CONTROL") }

// lkModules is the folder whose node_modules has the packages of test/livekit.
func lkModules(t *testing.T) string {
	t.Helper()
	return filepath.Dir(testkit.NeedInstalled(t, "livekit/installed"))
}

// lkToken admits an identity to a room. The claims replace the default ones.
func lkToken(room, identity string, claims map[string]any) string {
	now := time.Now().Unix()
	all := map[string]any{"iss": lkKey, "sub": identity, "nbf": now, "exp": now + 3600, "video": map[string]any{"roomJoin": true, "room": room}}
	maps.Copy(all, claims)
	payload, _ := json.Marshal(all)
	return testkit.SignJWT(lkSecret, `{"alg":"HS256","typ":"JWT"}`, string(payload))
}

// lkSetup describes an lkLab.
type lkSetup struct {
	nodes   int               // 0 or 1: a node without distribution; more: a spanning cluster
	env     map[string]string // of Fjord
	server  string            // the path of a livekit-server, which is then the control
	control string            // further YAML of the control
	path    netem.Shape       // each way between participants and servers
}

// lkLab has servers behind spanlab.Balancer and a machine for participants, in network namespaces
// without a route out. The control is always one node, of which only the process and Host are valid.
type lkLab struct {
	*spanlab.Cluster
	t       *testing.T
	setup   lkSetup
	host    *testkit.Host // of the participants
	room    string        // that they join next
	bridges map[string]*bridge
	labels  int
}

func startLiveKit(t *testing.T, setup lkSetup) *lkLab {
	t.Helper()
	lkModules(t)
	l := &lkLab{Cluster: spanlab.New(t), t: t, setup: setup, room: "meeting", bridges: map[string]*bridge{}}
	if l.host = l.Clients; setup.path != (netem.Shape{}) {
		l.host = l.AddDistantClients(setup.path)
	}
	env := map[string]string{"FJ_LIVEKIT_KEYS": lkKeys}
	if setup.nodes < 2 {
		env["FJ_DIST_ENABLED"], env["FJ_ROOM_ROUTING"], env["FJ_PEER_HOST"] = "false", "off", ""
	}
	if setup.nodes == 2 { // they would wait for a third
		env["FJ_DIST_NODES"] = "n1@10.77.0.1 n2@10.77.0.2"
	}
	maps.Copy(env, setup.env)
	if l.setup.server = cmp.Or(setup.server, lkControl()); l.setup.server != "" {
		l.AddNode(nil)
		l.startControl()
	} else {
		l.StartNodes(max(setup.nodes, 1), env)
	}
	if len(l.Nodes) > 1 {
		l.StartBalancer(nil)
	} else {
		l.forward(t, spanlab.Balancer, func() string { return l.Nodes[0].Address })
	}
	t.Cleanup(func() {
		for _, n := range l.Nodes {
			if bad := n.Matches(`.*panic.*`); len(bad) > 0 {
				t.Errorf("%s: %q", n.Name, bad)
			}
			if !n.Exited() {
				n.Kill(t) // spares it a drain
			}
		}
	})
	return l
}

// startControl names its address and a STUN server, because the defaults use public hosts.
func (l *lkLab) startControl() {
	n := l.Nodes[0]
	config := fmt.Sprintf("port: 8080\nkeys: {%s}\nlogging: {level: warn}\n"+
		"rtc: {udp_port: 50000, tcp_port: 0, use_external_ip: false, node_ip: %s, stun_servers: ['%[2]s:3478']}\n%s", lkKeys, n.Host.Addr(), l.setup.control)
	process := testkit.Start(l.t, testkit.Command{Name: "livekit-server", Path: l.setup.server, Args: []string{"--config-body", config}, Host: n.Host})
	n.Fjord = testkit.ReachFrom(n.Host, "http://"+n.Address, process)
	testkit.Within(l.t, spanlab.Limit, "the control listens", func() bool { return testkit.PortOpen(l.Clients, n.Address) })
}

// node counts from 0, and wraps around so that a test also runs with the control.
func (l *lkLab) node(i int) *spanlab.Node { return l.Nodes[i%len(l.Nodes)] }

// forward passes TCP connections on from an address of the balancer's machine.
func (l *lkLab) forward(t *testing.T, from string, to func() string) *link {
	listener, err := l.Clients.Listen("tcp", from)
	if err != nil {
		t.Fatal(err)
	}
	return startLink(t, listener, func() (net.Conn, error) { return l.Clients.Dial(t.Context(), "tcp", to()) })
}

const lkProcesses = "livekit/processes.mjs"

// runtime returns "chromium", "firefox" or "node" on the participants' machine.
func (l *lkLab) runtime(name string) *bridge {
	if l.bridges[name] == nil {
		script := "bridge.mjs"
		if name == "node" {
			script = lkProcesses
		}
		l.host.SetHosts("127.0.0.1 localhost", l.node(0).Host.Addr()+" turn.test") // Firefox needs a domain for TURN over TLS
		l.bridges[name] = startBridgeUnder(l.t, name, script, l.host, l.host.Under())
		l.t.Cleanup(l.bridges[name].close)
	}
	return l.bridges[name]
}

func (l *lkLab) nextLabel() int {
	l.labels = l.labels%63 + 1
	return l.labels
}

// loseUDP drops a share of the datagrams that a machine receives, until Host.Mend.
func loseUDP(host *testkit.Host, percent int) {
	host.Nft(fmt.Sprintf("table inet cut { chain loss { type filter hook input priority 0; meta l4proto udp numgen random mod 100 <= %d drop; }; }", percent-1))
}
