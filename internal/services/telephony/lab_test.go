package telephony_test

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

// offer is on hold, so that the callers need not send audio.
const offer = "v=0\r\nc=IN IP4 10.77.0.9\r\nm=audio 4000 RTP/AVP 0\r\na=recvonly\r\n"

// lab has whole nodes that take calls, on a simulated network and clock. Requests go to the first.
type lab struct {
	*testing.T
	*spanlab.Cluster
}

func simulate(t *testing.T, nodes int, env map[string]string, test func(lab)) {
	t.Helper()
	simlab.Simulate(t, func(t *testing.T) {
		l := lab{t, spanlab.New(t)}
		var names []string
		for range nodes {
			n := l.AddNode(map[string]string{"FJ_COMPONENTS_USED": "sip", "FJ_SIP_DIAL_IN": "true", "FJ_PEER_HOST": ""})
			n.Env["FJ_RESOURCES_BASE_PATH"], names = t.TempDir(), append(names, n.Name)
			maps.Copy(n.Env, env)
		}
		for _, n := range l.Nodes {
			n.Env["FJ_DIST_NODES"] = strings.Join(names, " ")
			n.Start()
		}
		l.WaitTrunks(spanlab.Limit)
		test(l)
	})
}

func (l lab) do(method, path, body string, want int) string {
	l.Helper()
	status, text, err := l.Nodes[0].Do(method, path, body)
	if err != nil || status != want {
		l.Fatalf("%s %s %s: %d %s %v, want %d", method, path, body, status, text, err, want)
	}
	return text
}

// create returns the id of a trunk, a rule or a call.
func (l lab) create(kind, format string, args ...any) string {
	l.Helper()
	var created struct{ ID string }
	l.Nodes[0].Request(http.MethodPost, "/telephony/"+kind, fmt.Sprintf(format, args...), &created)
	return created.ID
}

func (l lab) connect(network, address string) net.Conn {
	l.Helper()
	conn, err := l.Clients.Dial(l.Context(), network, address)
	if err != nil {
		l.Fatal(err)
	}
	l.Cleanup(func() { _ = conn.Close() })
	return conn
}

// server listens on the port 5070 of a host.
func (l lab) server(host *testkit.Host, transport string) *telephone.Provider {
	l.Helper()
	if transport == "udp" {
		conn, err := host.Simulated.NewProcess().ListenUDP(netip.MustParseAddrPort(host.Addr() + ":5070"))
		if err != nil {
			l.Fatal(err)
		}
		return telephone.ServePackets(l.T, conn)
	}
	listener, err := host.Listen("tcp", host.Addr()+":5070")
	if err != nil {
		l.Fatal(err)
	}
	return telephone.ServeStreams(l.T, listener, "TCP")
}

// has checks that a text contains parts, or lacks those that begin with "!".
func (l lab) has(text string, parts ...string) {
	l.Helper()
	for _, part := range parts {
		if absent, negated := strings.CutPrefix(part, "!"); strings.Contains(text, absent) == negated {
			l.Errorf("want %q in:\n%s", part, text)
		}
	}
}

// caller takes a number or a URI.
func (l lab) caller(node int, from, to string) *telephone.Caller {
	l.Helper()
	conn := l.connect("udp", l.Nodes[node].Host.Addr()+":5060")
	if !strings.Contains(from, ":") {
		from = "sip:" + from + "@carrier.example"
	}
	return telephone.NewCallerOn(l.T, conn, from, to)
}

// dial calls the first node, and checks the final status.
func (l lab) dial(from, to string, want int, headers ...string) *telephone.Caller {
	l.Helper()
	c := l.caller(0, from, to)
	if status := c.Request("INVITE", offer, headers...).Status(); status != want {
		l.Fatalf("the call from %s to %s gets %d, want %d", from, to, status, want)
	}
	return c
}

// inRooms waits until so many calls are answered and in a room, and returns them.
func (l lab) inRooms(count int) (calls []telephony.Call) {
	l.Helper()
	testkit.Within(l.T, 2*time.Second, fmt.Sprint(count, " calls are in rooms"), func() bool {
		var all []telephony.Call
		l.Nodes[0].Request(http.MethodGet, "/telephony/call", "", &all)
		calls = nil
		for _, c := range all {
			if c.Peer != "" && c.Answered {
				calls = append(calls, c)
			}
		}
		return len(calls) == count
	})
	return calls
}

// hangUp ends the only call that is in a room, and returns it.
func (l lab) hangUp(c *telephone.Caller) telephony.Call {
	l.Helper()
	call := l.inRooms(1)[0]
	c.Request("BYE", "")
	l.inRooms(0)
	time.Sleep(time.Second) // its peer disconnects after the call's end
	return call
}

// logs waits for a line of the first node.
func (l lab) logs(pattern string) {
	l.Helper()
	l.Nodes[0].WaitLog(l, 2*time.Minute, pattern)
}

// office sends the calls to 100 into one room.
func (l lab) office() {
	l.Helper()
	l.do(http.MethodPost, "/room", `{"roomId":"office"}`, http.StatusCreated)
	l.create("trunk", `{"direction":"inbound","numbers":["100"],"allowedAddresses":[%q]}`, l.Clients.Addr())
	l.create("rule", `{"roomId":"office"}`)
}
