//go:build interop

package interop

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/epmd"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/node/dist"
	"github.com/fjord-media/fjord/node/etf"
)

// services are the registered names of a Fjord node.
var services = []string{
	"net_kernel", "rex", "logger_proxy", "global_name_server", "'Elixir.Phoenix.PubSub'", "'Elixir.Fishjam.PubSub.Adapter'",
	"'Elixir.Jellyfish.PubSub.Adapter'", roomService, "'Elixir.Jellyfish.RoomService'",
}

// TestExitSignalsEndNothing: exit signals of a BEAM node, to names, to pids that calls
// and messages tell of and to all that it can make up, end no process, however many they
// are, nor the calls of other nodes.
func TestExitSignalsEndNothing(t *testing.T) {
	for _, otp := range testkit.OTPs(t) {
		t.Run(otp.Release, func(t *testing.T) {
			t.Parallel()
			p := newPair(t, otp, bothKinds()[0])
			b := p.connect(t)
			room := p.fjord.MustPostRoom(t, "")
			pids := func() string {
				return b.Eval(t, p.fill(`[erpc:call($F, erlang, whereis, [N]) || N <- [`+strings.Join(services, ", ")+`]].`))
			}
			before := pids()
			if strings.Contains(before, "undefined") {
				t.Fatalf("not all of %v are registered: %s", services, before)
			}
			const signals = `Hit = fun(P) -> [exit(P, R) || R <- [kill, killed, shutdown, {shutdown, x}, normal, noconnection, oops]],
				{_, M} = spawn_monitor(fun() -> link(P), exit(linked) end), receive {'DOWN', M, _, _, _} -> ok end end, `
			p.expect(t, b, signals+`[[Hit(erpc:call($F, erlang, whereis, [N])) || N <- [`+strings.Join(services, ", ")+`]] || _ <- lists:seq(1, 50)], ok.`, "ok")
			p.expect(t, b, signals+`{ok, R} = erpc:call($F, $S, find_room, [<<"`+room.ID+`">>]), Hit(R).`, "ok")
			// Every pid that a node may have given out by now.
			p.expect(t, b, signals+`K = erpc:call($F, erlang, whereis, [net_kernel]), <<131, 88, T/binary>> = term_to_binary(K),
				Node = binary:part(T, 0, byte_size(T) - 12), Creation = binary:part(T, byte_size(T) - 4, 4),
				[Hit(binary_to_term(<<131, 88, Node/binary, I:32, 0:32, Creation/binary>>)) || I <- lists:seq(0, 2000)], ok.`, "ok")
			if after := pids(); after != before {
				t.Errorf("processes were\n%s\nand are\n%s", before, after)
			}
			p.expect(t, b, `{ok, _} = erpc:call($F, $S, find_room, [<<"`+room.ID+`">>]), ok.`, "ok")
			if _, err := p.fjord.PostRoom(""); err != nil || strings.Contains(p.fjord.Log(), "actor ended") {
				t.Errorf("%v; log:\n%s", err, p.fjord.Log())
			}
		})
	}
}

// member is a linked node that writes frames as it likes.
type member struct {
	conn net.Conn
}

// join links up with a Fjord node as one that knows the cookie.
func join(t *testing.T, p *pair) member {
	t.Helper()
	client := epmd.Client{Port: uint16(p.cluster.EPMDPort)}
	alive, _, _ := strings.Cut(p.fjordName, "@")
	entry, err := client.Lookup(t.Context(), netip.MustParseAddr("127.0.0.1"), alive)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(entry.Port))))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	local := dist.Local{Name: "faulty@" + p.names.host, Creation: 7, Flags: dist.HiddenFlags, Cookie: "fishjam_cookie"}
	if _, err := dist.Initiate(t.Context(), conn, local, p.fjordName, nil); err != nil {
		t.Fatal(err)
	}
	return member{conn}
}

// send writes a message to a registered name; payload is an encoded term.
func (m member) send(t *testing.T, to string, payload []byte) {
	t.Helper()
	if err := m.try(to, payload); err != nil {
		t.Fatalf("the link is lost: %v", err)
	}
}

func (m member) try(to string, payload []byte) error {
	control, err := etf.Encode(etf.Tuple{int64(6), etf.Pid{Node: "faulty@localhost", ID: 1, Creation: 7}, etf.Atom(""), etf.Atom(to)})
	if err != nil {
		return err
	}
	frame := binary.BigEndian.AppendUint32(nil, uint32(1+len(control)+len(payload)))
	_, err = m.conn.Write(append(append(append(frame, 112), control...), payload...))
	return err
}

// plainLists is a list of n empty lists, a byte each.
func plainLists(n int) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{108}, uint32(n)), bytes.Repeat([]byte{106}, n+1)...)
}

// compressedLists is that, compressed to a thousandth.
func compressedLists(t *testing.T, n int) []byte {
	t.Helper()
	plain := plainLists(n)
	out := bytes.NewBuffer(binary.BigEndian.AppendUint32([]byte{131, 80}, uint32(len(plain))))
	z := zlib.NewWriter(out)
	if _, err := z.Write(plain); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// TestSmallMessagesStaySmall: what a member sends that is small on the wire and large in
// memory costs the program little, whoever it is for, and its link goes on. The program's
// peak of memory is the kernel's figure.
//
//fjord:soak load
func TestSmallMessagesStaySmall(t *testing.T) {
	p := newPair(t, testkit.OTPs(t)[0], bothKinds()[0])
	m := join(t, p)
	b := p.connect(t)
	before := peakMB(t, p.fjord.Pid)
	for _, n := range []int{60 << 20, 1 << 20} { // beyond the limit, and at it
		bomb := compressedLists(t, n)
		if len(bomb) > 64<<10 {
			t.Fatalf("%d KB", len(bomb)>>10)
		}
		for _, to := range []string{"nobody", "net_kernel", "rex", "global_name_server", "Elixir.Phoenix.PubSub", "Elixir.Fishjam.RoomService"} {
			for range 3 {
				m.send(t, to, bomb)
			}
		}
	}
	big := append(binary.BigEndian.AppendUint32([]byte{131, 111}, 32<<20), bytes.Repeat([]byte{1}, 32<<20+1)...)
	m.send(t, "logger_proxy", big) // which would print it
	// More elements than a message may have, and to nobody nearly as many.
	m.send(t, "rex", append([]byte{131}, plainLists(dist.DefaultMaxElements+1)...))
	m.send(t, "nobody", append([]byte{131}, plainLists(dist.DefaultMaxElements-1)...))
	p.expect(t, b, `{nobody, $F} ! lists:duplicate(1000000, []), net_adm:ping($F).`, "pong")
	m.send(t, "nobody", []byte{131, 106}) // fails when the link has gone
	testkit.Within(t, 10*time.Second, "the faulty member's messages are read", func() bool {
		return strings.Contains(p.fjord.Log(), "distribution message dropped")
	})
	if grown := peakMB(t, p.fjord.Pid) - before; grown > 250 {
		t.Errorf("%d MB more than the %d before", grown, before)
	} else {
		t.Logf("%d MB more than the %d before", grown, before)
	}
}

// TestMemberThatDoesNotRead: a member that asks without end and reads no answer costs
// neither memory without end nor the others their answers.
//
//fjord:soak load
func TestMemberThatDoesNotRead(t *testing.T) {
	p := newPair(t, testkit.OTPs(t)[0], bothKinds()[0])
	b := p.connect(t)
	m := join(t, p)
	before := peakMB(t, p.fjord.Pid)
	call, err := etf.Encode(etf.Tuple{etf.Atom("$gen_call"), etf.Tuple{etf.Pid{Node: "faulty@localhost", ID: 1, Creation: 7}, etf.MakeRef("faulty@localhost", 7, 1, 2, 3)},
		etf.Tuple{etf.Atom("delete_room"), bytes.Repeat([]byte("x"), 1000)}})
	if err != nil {
		t.Fatal(err)
	}
	asked := 0
	_ = m.conn.SetWriteDeadline(time.Now().Add(5 * time.Second)) // it may be slowed down
	for name := strings.Trim(roomService, "'"); asked < 300_000 && m.try(name, call) == nil; asked++ {
	}
	begin := time.Now()
	p.expect(t, b, `is_tuple(gen_server:call({$S, $F}, {create_room, #{}}, 14000)).`, "true")
	t.Logf("%d questions; another node's was answered after %s, with %d MB more than the %d before", asked, time.Since(begin), peakMB(t, p.fjord.Pid)-before, before)
	if grown := peakMB(t, p.fjord.Pid) - before; grown > 250 {
		t.Errorf("%d MB more than the %d before", grown, before)
	}
}

// peakMB is the most memory that a process has had.
func peakMB(t *testing.T, pid int) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	kb, err := strconv.Atoi(strings.Fields(rest)[0])
	if err != nil {
		t.Fatal(err)
	}
	return kb >> 10
}
