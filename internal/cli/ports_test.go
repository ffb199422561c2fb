package cli

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/testkit"
)

// TestPortsOfTheSettings: which port to open, and for whom, before a server runs.
func TestPortsOfTheSettings(t *testing.T) {
	l := toolLab{env: map[string]string{
		"FJ_SERVER_API_TOKEN": "a-token-of-this-test", "FJ_PORT": testkit.FreePortText(t), "FJ_IP": "0.0.0.0", "FJ_HOST": "media.example.com",
		"FJ_WEBRTC_TURN_IP": "192.0.2.1", "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0", "FJ_WEBRTC_TURN_TCP_PORT": "443",
		"FJ_DIST_ENABLED": "true", "FJ_DIST_MODE": "name", "FJ_DIST_NODE_NAME": "f1@10.0.0.1", "FJ_DIST_MIN_PORT": "9000",
	}}
	for _, args := range [][]string{{"ports"}, {"check", "--ports"}} {
		status, stdout, stderr := l.fjord(args...)
		want := "Clients need TCP " + l.env["FJ_PORT"] + " (through media.example.com), UDP one of 50000-59999 and TCP 443; other nodes TCP 4369 and 9000.\n"
		if status != exitOK || !strings.Contains(stdout, want) || !strings.Contains(stdout, "To open just one: FJ_WEBRTC_TURN_PORT_RANGE=50000-50000") {
			t.Errorf("%q: status %d\n%s\n%s", args, status, stdout, stderr)
		}
	}
	status, stdout, _ := l.fjord("ports", "--json")
	var report httpapi.PortReport
	if err := json.Unmarshal([]byte(stdout), &report); err != nil || status != exitOK || len(report.Ports) != 6 {
		t.Errorf("status %d, %v\n%s", status, err, stdout)
	}
}

// TestPortsOfAStranger: what answers at a port has to be what belongs there. A lab with
// real servers and firewalls is in the suite netns.
func TestPortsOfAStranger(t *testing.T) {
	page := httptest.NewServer(http.NotFoundHandler())
	defer page.Close()
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = silent.Close() }()
	closed := net.JoinHostPort("127.0.0.1", testkit.FreePortText(t))
	port := func(name, who, protocol, at string) httpapi.Port {
		_, text, _ := net.SplitHostPort(at)
		n, _ := strconv.Atoi(text)
		return httpapi.Port{Name: name, For: who, Protocol: protocol, Port: n, Reached: at}
	}
	ports := []httpapi.Port{
		port("media", httpapi.ForClients, "udp", silent.LocalAddr().String()),
		port("media_tcp", httpapi.ForClients, "tcp", page.Listener.Addr().String()),
		port("distribution", httpapi.ForNodes, "tcp", closed),
		port("gossip", httpapi.ForNodes, "udp", "127.0.0.1:45892"),
	}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer a-token-of-this-test" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"data": httpapi.PortReport{Ports: ports}})
	}))
	defer api.Close()
	l := toolLab{env: map[string]string{"FJ_SERVER_API_TOKEN": "a-token-of-this-test"}}
	status, stdout, stderr := l.fjord("check", "--ports="+api.URL+"/")
	for _, want := range []string{
		"for clients: No answer from " + ports[0].Reached + ". Is a firewall blocking it?",
		"for clients: " + ports[1].Reached + " is not a media port: it doesn't speak STUN",
		"closed  TCP " + strconv.Itoa(ports[2].Port) + ", for other nodes, which this machine is not.",
		"?       UDP 45892, for other nodes: not tried",
	} {
		if status != exitFailure || !strings.Contains(stdout, want) {
			t.Errorf("misses %q: status %d\n%s\n%s", want, status, stdout, stderr)
		}
	}
	l.env["FJ_SERVER_API_TOKEN"] = "u"
	if _, _, stderr := l.fjord("check", "--ports", api.URL); !strings.Contains(stderr, "refuses the token. Set FJ_SERVER_API_TOKEN") {
		t.Error(stderr)
	}
	if status, _, stderr := l.fjord("check", "--ports", "ftp://n1"); status != exitUsage || !strings.Contains(stderr, "write --ports=https://") {
		t.Errorf("status %d, %s", status, stderr)
	}
}

func TestUntrustedCertificateNamesTheRemedy(t *testing.T) {
	api := httptest.NewTLSServer(http.NotFoundHandler())
	defer api.Close()
	l := toolLab{env: map[string]string{"FJ_SERVER_API_TOKEN": "a-token-of-this-test"}}
	for _, flag := range []string{"--ports=", "--media="} {
		if status, stdout, stderr := l.fjord("check", flag+api.URL); status != exitFailure || !strings.Contains(stdout+stderr, "set SSL_CERT_FILE") {
			t.Errorf("%s: status %d\n%s\n%s", flag, status, stdout, stderr)
		}
	}
}

// TestPortsOfAnotherProtocol: whatever a server of another protocol does with a request
// that it does not understand, the answer is the same.
func TestPortsOfAnotherProtocol(t *testing.T) {
	for name, answer := range map[string]func(net.Conn){
		"objects": func(conn net.Conn) { _, _ = conn.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n")) },
		"closes":  func(conn net.Conn) { _ = conn.Close() },
		"resets":  func(conn net.Conn) { _ = conn.(*net.TCPConn).SetLinger(0); _ = conn.Close() },
		"waits":   func(net.Conn) {},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = listener.Close() }()
			served := make(chan struct{})
			go func() {
				defer close(served)
				conn, err := listener.Accept()
				if err != nil {
					return
				}
				defer func() { _ = conn.Close() }()
				_, _ = conn.Read(make([]byte, 1500))
				answer(conn)
				_, _ = io.Copy(io.Discard, conn)
			}()
			at := listener.Addr().String()
			err = tryPort(t.Context(), httpapi.Port{Name: "media_tcp", Protocol: "tcp"}, at)
			if err == nil || err.Error() != at+" is not a media port: it doesn't speak STUN" {
				t.Error(err)
			}
			<-served
		})
	}
}

// TestRunningPorts: a server names the port that it has taken of a range.
func TestRunningPorts(t *testing.T) {
	s := startServer(t, map[string]string{"FJ_WEBRTC_USED": "true"})
	report, err := askPorts(t.Context(), s.cfg)
	if err != nil {
		t.Fatal(err)
	}
	media := report.Ports[1]
	if media.Name != "media" || media.Port == 0 || media.Open {
		t.Errorf("%+v", report)
	}
	if line := diagnostics.PortsLine(report.Ports); !strings.HasSuffix(line, "All are open to this machine only.") {
		t.Error(line)
	}
}

func TestPortsBetweenSpanningNodes(t *testing.T) {
	ports := diagnostics.ConfiguredPorts(config.Config{
		Port: 443, RoomRouting: config.RoutingSpanning,
		WebRTC: config.WebRTC{Used: true, TurnPortMin: 50000, TurnPortMax: 50000, TurnSharedPort: 443},
		Dist:   config.Dist{Enabled: true, EPMDPort: 4369, MinPort: 9000, MaxPort: 9000},
	})
	if got := diagnostics.PortsLine(ports); got != "Clients need TCP 443 and UDP 50000; other nodes UDP 50000, TCP 443, 4369 and 9000." {
		t.Error(got)
	}
	if got := diagnostics.NeederOf(ports[1]); got != "clients and other nodes" {
		t.Error(got)
	}
}

// The server recognizes the room by its id, and so does not take its TLS peers for a sign of blocked UDP.
func TestRoomOfTheTestCallIsMarked(t *testing.T) {
	ids := make(chan string, 1)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var room struct{ RoomID string }
		_ = json.NewDecoder(r.Body).Decode(&room) // then the id is empty
		ids <- room.RoomID
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer api.Close()

	l := toolLab{env: map[string]string{"FJ_SERVER_API_TOKEN": "a-token-of-this-test"}}
	l.fjord("check", "--media="+api.URL)

	id := <-ids
	if !strings.HasPrefix(id, diagnostics.TestCallPrefix) {
		t.Errorf("the room has the id %q", id)
	}
}
