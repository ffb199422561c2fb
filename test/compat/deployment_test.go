//go:build e2e

package compat_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// layout is a single server, or the FJ_ROOM_ROUTING of a cluster.
type layout string

const (
	single      layout = "single"
	routingOff  layout = "off"
	transparent layout = "transparent"
	spanning    layout = "spanning"
)

// interruption is how a node goes away.
type interruption string

const (
	restart interruption = "restart" // SIGTERM
	kill    interruption = "kill"
	upgrade interruption = "upgrade" // SIGTERM in a cluster of the last release; it returns with this build
	freeze  interruption = "freeze"  // SIGSTOP, which other nodes cannot tell from a lost machine
)

// settleTime is far longer than a node takes to store and replicate an event. The manual allows a
// crash to lose the latest events, and no conclusion may depend on that.
const settleTime = 3 * time.Second

// deployment is the servers of a trial, on loopback so that it needs no root.
type deployment struct {
	t            *testing.T
	layout       layout
	interruption interruption
	servers      []*server
	away         *server
	turn         int
}

// server keeps its ports and its state across restarts.
type server struct {
	*testkit.Fjord
	address string
	env     map[string]string
}

func newDeployment(t *testing.T, l layout, i interruption) *deployment {
	t.Helper()
	d := &deployment{t: t, layout: l, interruption: i}
	binary := testkit.Binary(t)
	if i == upgrade {
		binary = testkit.ReleaseBinary(t)
	}

	names := []string{"n1@localhost", "n2@localhost", "n3@localhost"}
	names = names[:map[layout]int{single: 1, routingOff: 2, transparent: 2, spanning: 3}[l]]
	var epmdPort string
	if l != single {
		epmdPort = startEPMD(t, binary)
	}
	for _, name := range names {
		ports := testkit.FreePorts(t, 2)
		s := &server{address: fmt.Sprint("127.0.0.1:", ports[0])}
		s.env = map[string]string{
			"FJ_HOST": s.address, "FJ_PORT": strconv.Itoa(ports[0]), "FJ_METRICS_PORT": strconv.Itoa(ports[1]),
			"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_SECRET_KEY_BASE": strings.Repeat("compat", 11),
		}
		if l != single {
			s.env["FJ_DIST_ENABLED"], s.env["FJ_ROOM_ROUTING"] = "true", string(l)
			s.env["FJ_DIST_NODE_NAME"], s.env["FJ_DIST_NODES"] = name, strings.Join(names, " ")
			s.env["FJ_DIST_EPMD"], s.env["ERL_EPMD_PORT"] = "external", epmdPort
			// With the default, a busy machine makes nodes time out and delete a room that they have just created.
			s.env["FJ_RPC_TIMEOUT"] = "2000"
		}
		s.start(t, binary)
		d.servers = append(d.servers, s)
	}
	d.waitReady()
	return d
}

// startEPMD starts a separate process, because an embedded EPMD would go away with its node.
func startEPMD(t *testing.T, binary string) (port string) {
	t.Helper()
	port = testkit.FreePortText(t)
	testkit.Start(t, testkit.Command{Name: "epmd", Path: binary, Args: []string{"epmd", "-address", "127.0.0.1", "-port", port}})
	testkit.Within(t, time.Second, "EPMD listens", func() bool { return testkit.PortOpen(nil, "127.0.0.1:"+port) })
	return port
}

func (s *server) start(t *testing.T, binary string) {
	t.Helper()
	s.Fjord = testkit.StartFjord(t, testkit.FjordOptions{Env: s.env, Binary: binary}).WaitUp(t)
}

func (d *deployment) waitReady() {
	d.t.Helper()
	if d.layout == single {
		return
	}
	var nodes []*testkit.Fjord
	for _, s := range d.servers {
		nodes = append(nodes, s.Fjord)
	}
	testkit.WaitMesh(d.t, 10*time.Second, nodes...)
}

// interrupt takes the server at an address away.
func (d *deployment) interrupt(address string) {
	d.t.Helper()
	time.Sleep(settleTime)
	s := d.at(address)
	if s == nil {
		d.t.Fatalf("no server has the address %q", address)
	}
	d.away = s
	switch d.interruption {
	case restart, upgrade:
		s.Signal(d.t, syscall.SIGTERM)
		s.WaitExit(d.t, 30*time.Second)
	case kill:
		s.Kill(d.t)
	case freeze:
		s.Signal(d.t, syscall.SIGSTOP)
	}
}

// restore ends the interruption.
func (d *deployment) restore() {
	d.t.Helper()
	if d.interruption == freeze {
		d.away.Signal(d.t, syscall.SIGCONT)
	} else {
		d.away.start(d.t, testkit.Binary(d.t))
	}
	d.away = nil
	d.waitReady()
}

// at returns the server at an address, or nil if there is none or it is away.
func (d *deployment) at(address string) *server {
	if i := slices.IndexFunc(d.servers, func(s *server) bool { return s.address == address && s != d.away }); i >= 0 {
		return d.servers[i]
	}
	return nil
}

// balance chooses a server as a round-robin load balancer with health checks does.
func (d *deployment) balance() *server {
	d.turn++
	if d.servers[d.turn%len(d.servers)] == d.away {
		d.turn++
	}
	return d.servers[d.turn%len(d.servers)]
}
