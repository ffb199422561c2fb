package node

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"runtime"
	"testing"

	"github.com/fjord-media/fjord/epmd"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node/dist"
)

// openings are what strangers send first: nothing, lies about lengths, a name that
// is too long, other protocols, and a greeting of a node, after which they would
// have to know the cookie.
func openings() [][]byte {
	message := func(b ...byte) []byte { return append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...) }
	greeting := func(name string) []byte {
		b := binary.BigEndian.AppendUint64([]byte{'N'}, uint64(dist.DefaultFlags))
		b = binary.BigEndian.AppendUint32(b, 77)
		return message(append(binary.BigEndian.AppendUint16(b, uint16(len(name))), name...)...)
	}
	return [][]byte{
		nil, {0}, {0xff, 0xff, 'N'}, {8, 0, 'N'}, message('N'), message(),
		greeting("stranger@localhost"), greeting("other@localhost"), greeting("go@localhost"), greeting("no name"),
		greeting(string(bytes.Repeat([]byte("x"), 1000)) + "@localhost"),
		append(greeting("stranger@localhost"), message(append([]byte{'r'}, make([]byte, 20)...)...)...),
		append(greeting("stranger@localhost"), 0xff, 0xff, 0xff, 0xff),
		[]byte("GET / HTTP/1.1\r\nHost: go\r\n\r\n"), {0x7f, 0xff, 0xff, 0xff, 131, 104}, {22, 3, 1, 0xff, 0xff},
	}
}

// TestTenThousandStrangers lets ten thousand strangers come and stay: they cost no
// more than the bound of those in their handshake, a node gets in beside them, and
// nothing is left of them.
func TestTenThousandStrangers(t *testing.T) {
	const (
		strangers = 10_000
		kept      = 1000 // of which the strangers' ends stay open
		each      = 64 << 10
	)
	l := newLab(t)
	n := l.start(t, "go@localhost")
	friend := l.start(t, "friend@localhost")
	mustConnect(t, friend, n.Name())
	before, goroutines := heap(), runtime.NumGoroutine()
	open := make([]net.Conn, kept)
	lines := openings()
	for i := range strangers {
		conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", n.Port()))
		if err != nil {
			t.Fatal(err)
		}
		_, _ = conn.Write(lines[i%len(lines)]) // fails when it is cut off already
		if old := open[i%kept]; old != nil {
			_ = old.Close()
		}
		open[i%kept] = conn
		if i%1000 == 999 {
			// Those that were cut off are about to end.
			wait.For(t, "one goroutine each", func() bool { return runtime.NumGoroutine()-goroutines <= maxPendingConns+10 })
		}
	}
	if grown := heap() - before; grown > maxPendingConns*each {
		t.Errorf("%d KB more are in use", grown>>10)
	} else {
		t.Logf("%d KB more in use, %d in their handshake", grown>>10, n.pending.size())
	}
	late := l.start(t, "late@localhost")
	mustConnect(t, late, n.Name())
	for _, conn := range open {
		_ = conn.Close()
	}
	wait.For(t, "they are gone", func() bool { return n.pending.size() == 0 })
	wait.For(t, "the late node is listed", func() bool { return n.reg.up(late.Name()) != nil })
	if nodes := n.Nodes(); len(nodes) != 2 {
		t.Errorf("nodes %v", nodes)
	}
	wait.For(t, "their names are forgotten", func() bool { return linksLeft(n) == 2 && pendingLeft(n) == 0 })
}

// TestStrangerReflectsChallenge: a stranger without the cookie connects to a node, has it
// dial him, as one gossip packet does, and hands it the challenge that it gave him. He
// gets no answer that he could use.
func TestStrangerReflectsChallenge(t *testing.T) {
	l := newLab(t)
	n := l.start(t, "go@localhost")
	trap, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = trap.Close() }()
	client := epmd.Client{Port: uint16(l.epmdPort)}
	group := run.NewGroup(t.Context(), "test", nil)
	keeper, err := epmd.Keep(group, &client, epmd.Registration{Name: "trap", Port: uint16(trap.Addr().(*net.TCPAddr).Port)}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = keeper.Close(); _ = group.StopAndWait(context.Background()) }()

	send := func(conn net.Conn, msg []byte) {
		if _, err := conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(msg))), msg...)); err != nil {
			t.Fatal(err)
		}
	}
	receive := func(conn net.Conn) []byte {
		head := make([]byte, 2)
		if _, err := io.ReadFull(conn, head); err != nil {
			return nil
		}
		msg := make([]byte, binary.BigEndian.Uint16(head))
		_, _ = io.ReadFull(conn, msg)
		return msg
	}
	greeting := func(challenge []byte) []byte { // a send_name, or a challenge
		b := append(binary.BigEndian.AppendUint64([]byte{'N'}, uint64(dist.DefaultFlags)), challenge...)
		return append(append(b, 0, 0, 0, 9, 0, 14), "trap@localhost"...)
	}

	in, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", n.Port()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = in.Close() }()
	name := greeting(nil)
	copy(name[len(name)-14:], "gate@localhost") // two names, so that neither attempt waits for the other
	send(in, name)
	if status := receive(in); string(status) != "sok" {
		t.Fatalf("%q", status)
	}
	challenge := receive(in)[9:13]

	group.Go("dial", func(ctx context.Context) error { _, err := n.Connect(ctx, "trap@localhost"); return err })
	out, err := trap.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = out.Close() }()
	receive(out)
	send(out, []byte("sok"))
	send(out, greeting(challenge))
	if reply := receive(out); reply != nil {
		send(in, append(append([]byte{'r'}, 0, 0, 0, 1), reply[5:]...))
		t.Errorf("the node answers its own challenge with %x; the stranger's connection then gets %q", reply, receive(in))
	}
	if nodes := n.ConnectedNodes(); len(nodes) > 0 {
		t.Errorf("linked with %v", nodes)
	}
}
