package discovery

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/netip"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/discovery/heartbeat"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// gossiper is a running Gossip on loopback.
type gossiper struct {
	mu    sync.Mutex
	nodes []string
}

func (g *gossiper) publish(t Targets) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.nodes = t.Nodes
}

func (g *gossiper) knows(name string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Contains(g.nodes, name)
}

func startGossip(t *testing.T, name, secret string, port int) *gossiper {
	t.Helper()
	g := &gossiper{}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	s := NewGossip(GossipOptions{Self: name, Port: port, Interface: netip.MustParseAddr("127.0.0.1"), TTL: 1, Secret: secret})
	s.pause = heartbeatMax / 20
	go func() { done <- s.Run(ctx, g.publish) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return g
}

// Two Fjord nodes and an Elixir node that speaks as libcluster does hear each
// other, with and without a secret.
func TestGossipWithElixir(t *testing.T) {
	testkit.NeedTools(t, "elixir")
	ports := testkit.FreePorts(t, 2) // what has one secret does not understand the other
	for i, secret := range []string{"", "s3cret"} {
		t.Run("secret "+secret, func(t *testing.T) {
			t.Parallel()
			port := ports[i]
			a, b := startGossip(t, "f1@h", secret, port), startGossip(t, "f2@h", secret, port)
			heard := startElixir(t, "testdata/gossip.exs", strconv.Itoa(port), secret)
			defer func() {
				if t.Failed() {
					t.Logf("f1 hears f2: %t, Elixir: %t; f2 hears f1: %t, Elixir: %t; Elixir has printed:\n%.2000s",
						a.knows("f2@h"), a.knows("elixir@h"), b.knows("f1@h"), b.knows("elixir@h"), heard())
				}
			}()
			wait.For(t, "all hear all", func() bool {
				return a.knows("f2@h") && b.knows("f1@h") && a.knows("elixir@h") && b.knows("elixir@h") &&
					strings.Contains(heard(), "heard %{node: :f1@h}") && strings.Contains(heard(), "heard %{node: :f2@h}")
			})
			if a.knows("f1@h") {
				t.Error("a node finds itself")
			}
			if strings.Contains(heard(), "not understood") {
				t.Error(heard())
			}
		})
	}
}

// Receivers check a packet's source, and a machine may have no other address.
func TestGossipOnLoopbackHasALoopbackSource(t *testing.T) {
	local, port := netip.MustParseAddr("127.0.0.1"), testkit.FreePorts(t, 1)[0]
	conn, err := NewGossip(GossipOptions{Port: port, Interface: local}).open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	startGossip(t, "f1@h", "", port)
	_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
	if _, from, err := conn.ReadFrom(make([]byte, heartbeat.MaxSize)); err != nil || addressOf(from) != local {
		t.Errorf("a packet from %v: %v", from, err)
	}
}

// startElixir runs a script until the test ends and gives its output so far.
func startElixir(t *testing.T, args ...string) (output func() string) {
	t.Helper()
	cmd := exec.Command("elixir", args...)
	in, err := cmd.StdinPipe() // its end ends the script
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var text bytes.Buffer
	done := make(chan struct{})
	go func() {
		defer close(done)
		for r := bufio.NewReader(out); ; {
			line, err := r.ReadString('\n')
			mu.Lock()
			text.WriteString(line)
			mu.Unlock()
			if err != nil {
				_, _ = io.Copy(io.Discard, r)
				return
			}
		}
	}()
	t.Cleanup(func() {
		_ = in.Close()
		timer := time.AfterFunc(5*time.Second, func() { _ = cmd.Process.Kill() })
		defer timer.Stop()
		<-done
		_ = cmd.Wait()
	})
	return func() string {
		mu.Lock()
		defer mu.Unlock()
		return text.String()
	}
}

// packetOf is the packet of a node without a secret.
func packetOf(t *testing.T, name string) []byte {
	t.Helper()
	packet, err := heartbeat.New("").Encode(name)
	if err != nil {
		t.Fatal(err)
	}
	return packet
}

// A host with an address in a private network and one with the whole of IPv4 behind a
// router hear packets from everywhere; which of them count depends on the options.
func TestGossipSenders(t *testing.T) {
	own := []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8"), netip.MustParsePrefix("10.1.2.3/16"), netip.MustParsePrefix("fd00::1/64")}
	for name, tt := range map[string]struct {
		opts GossipOptions
		want string // of the addresses below
	}{
		"default":            {GossipOptions{TTL: 1}, "127.0.0.1 10.1.2.3 10.1.9.9"},
		"broadcast":          {GossipOptions{TTL: 1, Broadcast: true}, "127.0.0.1 10.1.2.3 10.1.9.9"},
		"through routers":    {GossipOptions{TTL: 4}, "127.0.0.1 10.1.2.3 10.1.9.9 10.2.0.1 192.0.2.7"},
		"with a secret":      {GossipOptions{TTL: 1, Secret: "s"}, "127.0.0.1 10.1.2.3 10.1.9.9 10.2.0.1 192.0.2.7"},
		"on loopback":        {GossipOptions{TTL: 1, Loopback: true}, "127.0.0.1 10.1.2.3"},
		"on loopback, far":   {GossipOptions{TTL: 4, Loopback: true}, "127.0.0.1 10.1.2.3"},
		"loopback, a secret": {GossipOptions{TTL: 1, Loopback: true, Secret: "s"}, "127.0.0.1 10.1.2.3 10.1.9.9 10.2.0.1 192.0.2.7"},
	} {
		g := NewGossip(tt.opts)
		g.senders.addresses = func() ([]netip.Prefix, error) { return own, nil }
		var got []string
		for _, from := range []string{"127.0.0.1", "10.1.2.3", "10.1.9.9", "10.2.0.1", "192.0.2.7"} {
			if g.senders.allow(netip.MustParseAddr(from), time.Now()) {
				got = append(got, from)
			}
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: %q", name, got)
		}
	}
	// Where a program may not ask for the machine's addresses the cluster goes on.
	book := &logtest.Book{}
	g := NewGossip(GossipOptions{TTL: 1, Logger: slog.New(book)})
	g.senders.addresses = func() ([]netip.Prefix, error) { return nil, errors.New("not permitted") }
	for i := range 3 {
		if !g.senders.allow(netip.MustParseAddr("10.1.9.9"), time.Now().Add(time.Duration(i)*addressesFor)) {
			t.Error("nobody is heard")
		}
	}
	if n := len(book.Containing("cannot be read")); n != 1 {
		t.Errorf("logged %d times", n)
	}
}

// With Strict a packet names its sender or nobody: by address, by name, and on one
// machine by any of its addresses.
func TestStrictGossip(t *testing.T) {
	g := NewGossip(GossipOptions{Self: "f1@here", TTL: 1, Strict: true})
	g.senders.addresses = func() ([]netip.Prefix, error) {
		return []netip.Prefix{netip.MustParsePrefix("127.0.0.1/8"), netip.MustParsePrefix("10.0.0.1/24")}, nil
	}
	hosts := map[string]string{"here": "127.0.1.1", "good": "10.0.0.2", "victim": "192.0.2.1"}
	var asked atomic.Int64
	g.lookup = func(_ context.Context, host string) ([]netip.Addr, error) {
		asked.Add(1)
		if a, err := netip.ParseAddr(host); err == nil {
			return []netip.Addr{a}, nil
		}
		if hosts[host] == "" {
			return nil, errors.New("no such host")
		}
		return []netip.Addr{netip.MustParseAddr("10.0.0.77"), netip.MustParseAddr(hosts[host])}, nil
	}
	names := &origins{lookup: g.lookup, group: run.NewGroup(t.Context(), "test", nil), running: map[string]bool{}}
	packets := []struct{ name, from string }{
		{"a@good", "10.0.0.2"}, {"b@10.0.0.2", "10.0.0.2"}, {"c@here", "10.0.0.1"}, {"d@127.0.0.1", "10.0.0.1"},
		{"x1@victim", "10.0.0.2"}, {"x2@10.0.0.3", "10.0.0.2"}, {"x3@nowhere", "10.0.0.2"}, {"x4@127.0.0.1", "10.0.0.2"}, {"f1@here", "10.0.0.1"},
	}
	for _, p := range packets {
		g.take(packetOf(t, p.name), netip.MustParseAddr(p.from), names, time.Now())
	}
	wait.For(t, "they are looked up", func() bool { return asked.Load() == 8 })
	if err := names.group.StopAndWait(t.Context()); err != nil {
		t.Fatal(err)
	}
	found := g.targets().Nodes
	slices.Sort(found)
	if got := strings.Join(found, " "); got != "a@good b@10.0.0.2 c@here d@127.0.0.1" {
		t.Errorf("%s", got)
	}
	if !g.isNews() || g.isNews() {
		t.Error("new nodes are to be told of once")
	}
}

// Strangers who send names by the thousand do not make it ask by the thousand.
func TestStrictGossipLooksUpFew(t *testing.T) {
	g := NewGossip(GossipOptions{Self: "f1@here", Strict: true})
	var asked atomic.Int64
	names := &origins{group: run.NewGroup(t.Context(), "test", nil), running: map[string]bool{}, lookup: func(context.Context, string) ([]netip.Addr, error) {
		asked.Add(1)
		return nil, errors.New("no such host")
	}}
	for i := range 5000 {
		g.take(packetOf(t, "x@h"+strconv.Itoa(i)), netip.MustParseAddr("127.0.0.1"), names, time.Now())
	}
	if err := names.group.StopAndWait(t.Context()); err != nil {
		t.Fatal(err)
	}
	if n := asked.Load(); n > maxLookups {
		t.Errorf("%d look-ups", n)
	}
}

// One line at the start names the remedies, and only where there is something to remedy.
func TestGossipNamesTheRemedies(t *testing.T) {
	for name, tt := range map[string]struct {
		opts  GossipOptions
		lines int
	}{
		"open":         {GossipOptions{}, 1},
		"strict":       {GossipOptions{Strict: true}, 1}, // the sender itself is still dialled
		"secret":       {GossipOptions{Secret: "s"}, 0},
		"certificates": {GossipOptions{Certified: true}, 0},
		"on loopback":  {GossipOptions{Loopback: true}, 0},
	} {
		book := &logtest.Book{}
		tt.opts.Self, tt.opts.Port, tt.opts.Interface, tt.opts.Logger = "f1@h", testkit.FreePorts(t, 1)[0], netip.MustParseAddr("127.0.0.1"), slog.New(book)
		g := NewGossip(tt.opts)
		for range 2 { // as after a failure
			ctx, cancel := context.WithCancel(t.Context())
			cancel()
			if err := g.Run(ctx, func(Targets) {}); err != nil {
				t.Fatal(err)
			}
		}
		lines := book.Containing("FJ_DIST_GOSSIP_SECRET")
		if len(lines) != tt.lines {
			t.Errorf("%s: %q", name, lines)
		}
		for _, word := range []string{"FJ_DIST_TLS_CERT", "FJ_DIST_STRATEGY_NAME"} {
			if tt.lines > 0 && !strings.Contains(lines[0], word) {
				t.Errorf("%s: no word of %s in %q", name, word, lines)
			}
		}
	}
}

// Another application's packets, among those of our nodes, are told of once an hour.
func TestForeignGossip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		book := &logtest.Book{}
		g := NewGossip(GossipOptions{Self: "f1@here", Secret: "ours", Logger: slog.New(book)})
		foreign, err := heartbeat.New("theirs").Encode("x@there")
		if err != nil {
			t.Fatal(err)
		}
		ours, err := heartbeat.New("ours").Encode("f2@here")
		if err != nil {
			t.Fatal(err)
		}
		for range 3 * 60 * 60 / 3 { // three hours
			g.take(foreign, netip.MustParseAddr("10.0.0.7"), nil, time.Now())
			g.take(ours, netip.MustParseAddr("10.0.0.2"), nil, time.Now())
			time.Sleep(3 * time.Second)
		}
		if lines := book.Containing("10.0.0.7"); len(lines) != 3 || !strings.Contains(lines[2], "repeated=1199") {
			t.Errorf("%q", lines)
		}
	})
}
