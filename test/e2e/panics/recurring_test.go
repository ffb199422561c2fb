//go:build e2e

package panics

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/panics"
	"github.com/fjord-media/fjord/internal/testkit/panics/point"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// repeats is more than a restarting loop survives.
const repeats = 8

const (
	stunHeader = "\x21\x12\xa4\x42abcdefghijkl"
	sipOptions = "OPTIONS sip:a@b SIP/2.0\r\nVia: SIP/2.0/UDP 10.77.0.9;branch=z9hG4bK1;rport\r\nFrom: <sip:a@b>;tag=1\r\nTo: <sip:a@b>\r\n" +
		"Call-ID: 1\r\nCSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n"
	upgrade = " HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
)

// input is what an unauthenticated client sends to a port.
type input struct{ network, port, data string }

func unauthenticatedInputs() []input {
	return []input{
		{"udp", "50000", "\x00\x01\x00\x08" + stunHeader + "\x00\x06\x00\x03a:b\x00"}, // an ICE check
		{"udp", "50000", "\x00\x03\x00\x00" + stunHeader},                             // a TURN allocation
		{"udp", "50000", "\x40\x00\x00\x0c\x80\x60\x00\x01aaaabbbb"},                  // RTP in a TURN channel
		{"tcp", "3478", "\x00\x03\x00\x00" + stunHeader},
		{"udp", "5060", sipOptions},
		{"tcp", "5060", sipOptions},
		{"tcp", "1935", "\x03" + strings.Repeat("a", 1536)},
		{"tcp", "4369", "\x00\x03zn1"},
		{"tcp", "9000", "\x00\x12N\x00\x00\x00\x0d\x07\xdf\x7f\xbd\x00\x00\x00\x01\x00\x03a@b"},
		{"tcp", "8080", "POST /call/join HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\nContent-Length: 18\r\n\r\n{\"invitation\":\"a\"}"},
		{"tcp", "8080", "GET /socket/peer/websocket" + upgrade + "\x82\x81\x00\x00\x00\x00a"},
	}
}

func (l *lab) send(n *spanlab.Node, in input) {
	conn, err := l.Clients.Dial(l.t.Context(), in.network, net.JoinHostPort(n.Host.Addr(), in.port))
	if err != nil {
		return // the caller notices the exit
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(20 * time.Millisecond))
	_, _ = io.WriteString(conn, in.data)
	_, _ = conn.Read(make([]byte, 1)) // many inputs get no response
}

// recurringPanics checks that input cannot end a node, however often it causes a panic.
func recurringPanics(t *testing.T, program *panics.Program) {
	l := startLab(t, program, 1, "spanning")
	n := l.Nodes[0]
	l.panicForUnauthenticatedClients(n)
	l.panicForClients(n)
	ctx, cancel := context.WithTimeout(t.Context(), spanlab.Limit)
	defer cancel()
	if err := l.serves(ctx, n); err != nil {
		t.Error(err)
	}
	testkit.Within(t, spanlab.Limit, "fjord check warns of the panics", func() bool {
		var view overview.View
		n.Request(http.MethodGet, "/cluster/view", "", &view)
		return slices.ContainsFunc(view.Problems, func(p overview.Problem) bool { return p.Kind == overview.KindPanic })
	})
	l.stop()
}

// neutral is the least that reaches the port of an input.
func (in input) neutral() input {
	if in.data = ""; in.port == "8080" {
		in.data = "GET /livez HTTP/1.1\r\nHost: a\r\n\r\n"
	}
	return in
}

// panicForUnauthenticatedClients tries every function that depends on what such a client sends. The functions
// that run for any input belong to the port's loop, and a loop that keeps failing must end the node.
func (l *lab) panicForUnauthenticatedClients(n *spanlab.Node) {
	control := l.controls[n]
	control.Reset()
	for _, in := range unauthenticatedInputs() {
		l.send(n, in.neutral())
	}
	time.Sleep(3 * time.Second) // a sample of the periodic work
	tried := control.Seen()
	neutral := len(tried)
	reached := map[input][]string{} // before the first room, whose events would be in the samples
	for _, in := range unauthenticatedInputs() {
		reached[in] = l.functionsOf(n, func() { l.send(n, in); time.Sleep(50 * time.Millisecond) })
		if len(reached[in]) == 0 {
			l.t.Errorf("%s port %s runs no function", in.network, in.port)
		}
	}
	for _, in := range unauthenticatedInputs() {
		for _, function := range reached[in] {
			// The log's queue has a permanent loop too, but neutral input writes no line.
			if !slices.Contains(tried, function) && !strings.HasPrefix(function, "internal/base/logqueue.") {
				tried = append(tried, function)
				l.whilePanicking(n, function, func() { l.send(n, in) })
			}
		}
	}
	l.t.Logf("%d functions have panicked for unauthenticated clients", len(tried)-neutral)
}

// panicForClients tries the parsers of what a client sends in a call.
func (l *lab) panicForClients(n *spanlab.Node) {
	for _, function := range []string{
		"sfu/signal.DecodeRaw", "sfu/internal/jsep.ParseOffer", "sfu/internal/dialect/livekit.socket.Receive",
		"sfu/transport.Socket.established", "sfu/transport.Socket.demux", "sfu/transport.dtlsEnd.verify",
		"sfu/internal/srtp.Opener.Open", "sfu/rtp.Packet.Parse", "sfu/codec.ParseVP8",
	} {
		l.whilePanicking(n, function, func() {
			ctx, cancel := context.WithTimeout(l.t.Context(), spanlab.Limit)
			defer cancel()
			counted := n.Metric("fjord_panics_total")
			go func() {
				_ = await(ctx, "the panic", func() bool { return n.Metric("fjord_panics_total") > counted })
				cancel()
			}()
			_ = l.work(ctx, n)
			if n.Metric("fjord_panics_total") <= counted {
				l.t.Fatalf("%s has not panicked", function)
			}
		})
	}
}

// whilePanicking repeats an action while every call of a function panics.
func (l *lab) whilePanicking(n *spanlab.Node, function string, action func()) {
	state, logged := l.controls[n].State(function), len(n.Log())
	state.Store(point.Always)
	for range repeats {
		action()
	}
	state.Store(point.Seen)
	var created struct{ Room struct{ ID string } }
	err := request(l.t.Context(), n, http.MethodPost, "/room", "{}", &created)
	if err == nil {
		err = request(l.t.Context(), n, http.MethodDelete, "/room/"+created.Room.ID, "", nil)
	}
	if err != nil {
		l.t.Errorf("after panics in %s: %v\n%s", function, err, panicLines(n.Log()[logged:]))
		n.Kill(l.t)
		n.Start()
		l.awaitCluster()
	}
}
