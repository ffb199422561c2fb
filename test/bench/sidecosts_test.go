//go:build bench && linux

package bench

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
)

// daemon is an EPMD in a process of its own.
type daemon struct {
	t       *testing.T
	pid     int
	address string
}

func startEPMDProgram(t *testing.T, command ...string) daemon {
	port := fmt.Sprint(testkit.FreePorts(t, 1)[0])
	args := append(append([]string{"-c", "0"}, command...), "-port", port, "-address", "127.0.0.1")
	d := daemon{t, testkit.Start(t, testkit.Command{Name: "epmd", Path: "taskset", Args: args}).Pid, "127.0.0.1:" + port}
	testkit.Within(t, 5*time.Second, "epmd listens", func() bool { return testkit.PortOpen(nil, d.address) })
	return d
}

// open sends a request, and reads the first two bytes of the response.
func (d daemon) open(request string) net.Conn {
	conn, err := net.Dial("tcp", d.address)
	if err == nil {
		_, err = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(request))), request...))
	}
	if err == nil {
		_, err = io.ReadFull(conn, make([]byte, 2))
	}
	if err != nil {
		d.t.Fatal(err)
	}
	return conn
}

func (d daemon) register(n int) {
	conn := d.open(fmt.Sprintf("x\x23\x28M\x00\x00\x06\x00\x05\x00\x08node%04d\x00\x00", n))
	d.t.Cleanup(func() { _ = conn.Close() })
}

func (d daemon) side(request string) side {
	return side{name: "OTP", pid: d.pid, request: func() {
		conn := d.open(request)
		defer conn.Close()
		if n, err := io.Copy(io.Discard, conn); n == 0 || err != nil {
			d.t.Fatalf("%q: %d more bytes, %v", request, n, err)
		}
	}}
}

// TestBenchEPMDCost: fjord epmd beside OTP's, with few and with many nodes.
func TestBenchEPMDCost(t *testing.T) {
	testkit.NeedTools(t, "epmd")
	pinClients(t)
	own, other := startEPMDProgram(t, testkit.Binary(t), "epmd"), startEPMDProgram(t, "epmd")

	registered := 0
	for _, nodes := range []int{2, 500} {
		for ; registered < nodes; registered++ {
			own.register(registered)
			other.register(registered)
		}
		contest{what: fmt.Sprint("a lookup among ", nodes), requests: 50, own: own.side("znode0001"), other: other.side("znode0001")}.run(t)
		contest{what: fmt.Sprint("the names of ", nodes), requests: 20, own: own.side("n"), other: other.side("n")}.run(t)
	}
}

// TestBenchElixirAPI: Fjord.get_room, beside a BEAM node that only returns the same term.
func TestBenchElixirAPI(t *testing.T) {
	port := fmt.Sprint(mapper.Start(t).Port())
	f := testkit.StartFjord(t, testkit.FjordOptions{Env: map[string]string{
		"FJ_LOG_LEVEL": "warning", "FJ_DIST_ENABLED": "true", "FJ_DIST_NODE_NAME": "fjord@localhost", "FJ_DIST_COOKIE": "bench", "ERL_EPMD_PORT": port,
	}}).WaitUp(t)
	start := func(name string) *testkit.BEAM {
		return testkit.StartBEAM(t, testkit.BEAMOptions{
			Name: name, Cookie: "bench", Env: []string{"ERL_EPMD_PORT=" + port}, Args: strings.Fields("-hidden +sbwt none +sbwtdcpu none +sbwtdio none"),
		})
	}
	from, beam := start("from@localhost"), start("beam@localhost")
	beam.Expect(t, "is_alive().", "true")
	from.Expect(t, `element(1, erpc:call('fjord@localhost', 'Elixir.Fjord', create_room, [#{room_id => <<"r">>}])).`, "ok")

	const getRoom = `erpc:call('fjord@localhost', 'Elixir.Fjord', get_room, [<<"r">>])`
	repeat := func(times int, call string) func() {
		return func() { from.Expect(t, fmt.Sprintf("[{ok, _} = %s || _ <- lists:seq(1, %d)], ok.", call, times), "ok") }
	}
	added := 0
	for _, c := range []struct{ peers, calls int }{{2, 100}, {1000, 1}} {
		repeat(c.peers-added, `erpc:call('fjord@localhost', 'Elixir.Fjord', add_peer, [<<"r">>, #{metadata => #{name => <<"Ana">>}}])`)()
		added = c.peers
		from.Expect(t, `erpc:call('beam@localhost', persistent_term, put, [room, `+getRoom+`]).`, "ok")
		contest{
			what: fmt.Sprintf("%d × get_room with %d peers", c.calls, c.peers), requests: 3,
			own:   side{pid: f.Pid, request: repeat(c.calls, getRoom)},
			other: side{name: "OTP", pid: beam.Pid, request: repeat(c.calls, `erpc:call('beam@localhost', persistent_term, get, [room])`)},
		}.run(t)
	}
}

// TestBenchWebhookCost: adding a peer until its webhook has arrived, beside a node whose room has no webhook.
func TestBenchWebhookCost(t *testing.T) {
	arrived := make(chan struct{}, 1)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if _, err := io.Copy(io.Discard, r.Body); err == nil {
			select {
			case arrived <- struct{}{}:
			default: // the node is stopping
			}
		}
	}))
	t.Cleanup(receiver.Close)
	await := func() {
		select {
		case <-arrived:
		case <-time.After(time.Minute):
			t.Fatal("no webhook has arrived")
		}
	}

	pinClients(t)
	start := func(options string) (caller, int) {
		f := testkit.StartFjord(t, testkit.FjordOptions{Env: map[string]string{"FJ_LOG_LEVEL": "warning"}, Under: []string{"taskset", "-c", "0"}}).WaitUp(t)
		f.MustPostRoom(t, `{"roomId":"r"`+options+`}`)
		return caller{t, f.Client(), f.API, testkit.Token}, f.Pid
	}
	with, withPid := start(fmt.Sprintf(`,"webhookUrl":%q`, receiver.URL))
	without, withoutPid := start("")
	await()

	for _, size := range []int{10, 900} {
		peer := fmt.Sprintf(`{"type":"webrtc","options":{"attributes":{"a":%q}}}`, strings.Repeat("x", size))
		contest{
			what: fmt.Sprintf("a peer with %d bytes, and its webhook", size), requests: 30,
			own: side{pid: withPid, request: func() {
				with.send(http.MethodPost, "/room/r/peer", peer, io.Discard)
				await()
			}},
			other: side{name: "without", pid: withoutPid, request: func() { without.send(http.MethodPost, "/room/r/peer", peer, io.Discard) }},
		}.run(t)
	}
}
