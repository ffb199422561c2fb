//go:build e2e

package mixed

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/elixir"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const hiddenFromBEAM = "FJ_DIST_HIDDEN_FROM_BEAM"

// Two Elixir nodes notice nothing while three Fjord nodes join, serve a spanning call and leave.
// The Fjord nodes know only one node of the application, and find each other through it.
func TestApplicationNoticesNothing(t *testing.T) {
	c := spanlab.New(t)
	testkit.Start(t, testkit.Command{Name: "epmd", Path: testkit.Binary(t), Args: []string{"epmd"}, Host: c.Clients})
	testkit.Within(t, 2*time.Second, "epmd answers", func() bool { return testkit.PortOpen(c.Clients, "127.0.0.1:4369") })
	a := startApp(t, c.Clients, nil, "--name", "a@10.77.0.9", "--cookie", "lab")
	b := startApp(t, c.Clients, nil, "--name", "b@10.77.0.9", "--cookie", "lab")
	a.expect(`{Node.connect(:"b@10.77.0.9"), :global.sync()}`, "{true, :ok}")
	a.expect(`{:global.set_lock({:held, self()}), :global.register_name(:leader, self())}`, "{true, :yes}")

	c.StartNodes(3, map[string]string{hiddenFromBEAM: "true", "FJ_DIST_NODES": "a@10.77.0.9"})
	for _, x := range []*app{a, b} {
		x.await("length(Node.list(:hidden))", "3")
		x.expect(`for n <- Node.list(:hidden), do: :erpc.call(n, Fishjam.RoomService, :get_resource_usage, []).rooms_number`, "[0, 0, 0]")
	}
	for _, n := range c.Nodes {
		members(t, 3*time.Second, 3, n.Fjord)
	}
	b.subscribe(c.Nodes[0].Name)
	ears := newAudience(t, c)
	room, owner, second, third := c.Room(ears.config())
	p, q := c.Join(second, room, camera("p")), c.Join(third, room, camera("q"))
	p.Sees("q")
	q.Sees("p")
	if at := owner.Seats(room); at[p.Peer.ID] != second.Name || at[q.Peer.ID] != third.Name {
		t.Errorf("media nodes: %v", at)
	}
	ears.heard(t, room, p.Peer.ID, cameIn, c.Nodes...)
	b.await(notifications(room)+" |> Enum.filter(&(&1 in [:room_created, :track_added]))", "[:room_created, :track_added, :track_added]")
	a.works()
	b.works()
	if _, view, _ := owner.Do("GET", "/cluster/view", ""); !strings.Contains(view, "All 3 nodes are up.") || contains(view, `"kind":"visible"`, `"kind":"hidden"`) {
		t.Errorf("cluster view: %s", view)
	}

	owner.Kill(t)
	p.Sees("q")
	for _, n := range []*spanlab.Node{second, third} {
		n.Signal(t, syscall.SIGTERM)
		n.WaitExit(t, 10*time.Second)
	}
	for x, other := range map[*app]string{a: `:"b@10.77.0.9"`, b: `:"a@10.77.0.9"`} {
		x.await("Node.list(:hidden)", "[]")
		x.works()
		x.expect(`{:global.sync(), Node.list(), node(:global.whereis_name(:leader))}`, `{:ok, [`+other+`], :"a@10.77.0.9"}`)
		if got := x.noticed(); !slices.Equal(got, []string{"noticed: {:nodeup, " + other + "}"}) {
			t.Errorf("%s: %q", x.Name, got)
		}
	}
	b.expect(`:global.set_lock({:held, self()}, [node() | Node.list()], 0)`, "false")
}

// shareRooms checks that each node places rooms on all, and that all get the notifications.
func shareRooms(t *testing.T, nodes ...*testkit.Fjord) {
	t.Helper()
	members(t, 3*time.Second, len(nodes), nodes...)
	var sockets []*listener
	for _, f := range nodes {
		sockets = append(sockets, listen(t, f))
	}
	for _, f := range nodes {
		used := map[string]bool{}
		testkit.Within(t, 3*time.Second, f.Name+" places rooms on all nodes", func() bool {
			r := answers(t, f)
			used[r.Address] = true
			for _, socket := range sockets {
				testkit.Within(t, 3*time.Second, "room_created arrives", func() bool { return len(socket.of(r.ID)) > 0 })
			}
			return len(used) == len(nodes)
		})
	}
}

// warns waits until fjord check prints a text.
func warns(t *testing.T, f *testkit.Fjord, text string) {
	t.Helper()
	testkit.Within(t, 5*time.Second, "fjord check on "+f.Name+" prints "+text, func() bool {
		_, out := check(t, f)
		return strings.Contains(out, text)
	})
}

// Visible nodes harm an application and warn about it. Restarted one by one with the setting,
// they remain one cluster throughout.
func TestSwitchToHiddenFromBEAM(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := startApp(t, nil, w.EPMDEnv(), "--sname", "app@localhost", "--cookie", "fishjam_cookie")
	names := []string{"f1@localhost", "f2@localhost"}
	nodes := w.fjords(names, "FJ_DIST_NODES", "app@localhost")
	a.WaitLog(t, 5*time.Second, "noticed: job on f1@localhost failed")
	warns(t, nodes[0], "warning on f1@localhost: This node is visible to BEAM nodes that are not media servers: app@localhost.")
	nodes[0].WaitLog(t, 8*time.Second, `app@localhost \[warning\] this node is visible to a BEAM node .*`+hiddenFromBEAM+`=true`)

	for i, name := range names {
		nodes[i].Stop(t)
		nodes[i] = w.fjord(name, "FJ_DIST_NODES", "app@localhost", hiddenFromBEAM, "true")
		shareRooms(t, nodes...)
		a.await("length(Node.list())", fmt.Sprint(len(names)-1-i))
	}
	// A node that knows only a Fjord node finds the others through it.
	nodes = append(nodes, w.fjord("f3@localhost", "FJ_DIST_NODES", "f1@localhost", hiddenFromBEAM, "true"))
	shareRooms(t, nodes...)
	if code, out := check(t, nodes[2]); code != 0 || !strings.Contains(out, "3 members") || contains(out, "is visible", "shares no rooms") {
		t.Errorf("fjord check: status %d: %s", code, out)
	}
	a.subscribe("f3@localhost") // the application dials
	a.await(notifications(roomOn(t, nodes[1], "f1:1")), "[:room_created]")
	a.expect("{Node.list(), length(Node.list(:hidden))}", "{[], 3}")
}

// A hidden node shares no rooms with Fishjam or with an observer, and says so. It does not dial
// the hidden nodes of others unless they are members.
func TestHiddenNodeWarnsOfUnsharedRooms(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	d := w.double("d1@localhost", elixir.Fishjam)
	observer := w.fjord("o1@localhost", "FJ_DIST_HIDDEN", "true", "FJ_DIST_NODES", "d1@localhost")
	observer.WaitLog(t, time.Second, `\[warning\] with FJ_DIST_HIDDEN, this node shares no rooms .*`+hiddenFromBEAM)
	warns(t, observer, "With FJ_DIST_HIDDEN, this node shares no rooms")

	f1 := w.fjord("f1@localhost", hiddenFromBEAM, "true", "FJ_DIST_NODES", "d1@localhost o1@localhost")
	for _, name := range []string{"d1@localhost", "o1@localhost"} {
		warns(t, f1, "This hidden node shares no rooms with "+name)
		f1.WaitLog(t, time.Second, name+`.*\[warning\] this node is hidden from a media server`)
	}
	if kinds := peerOf(f1, "d1@localhost").Kind + " " + peerOf(f1, "o1@localhost").Kind; kinds != "fishjam-0.6 fjord" {
		t.Errorf("kinds: %s", kinds)
	}
	f2 := w.fjord("f2@localhost", hiddenFromBEAM, "true", "FJ_DIST_NODES", "d1@localhost")
	shareRooms(t, f1, f2)
	if p := peerOf(f2, "o1@localhost"); p.Node != "" {
		t.Errorf("f2 knows the observer: %+v", p)
	}
	if got := spread(t, d.REST, 3); got["d1:1"] != 3 || d.Rooms(t) != 3 {
		t.Errorf("Fishjam placed %v and has %d rooms", got, d.Rooms(t))
	}
	d.Expect(t, "nodes().", "[]")
	d.Clean(t)
}

// With FJ_DIST_CONNECT_ALL=false a node connects only to the listed one, whether or not the BEAM
// nodes have -connect_all false, and their locks keep working.
func TestConnectAllFalse(t *testing.T) {
	t.Parallel()
	for _, connectAll := range []string{"false", "true"} {
		t.Run(connectAll, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			start := func(name string) *testkit.BEAM {
				return testkit.StartBEAM(t, testkit.BEAMOptions{OTP: doubleOTP(t), Name: name, Env: w.EPMDEnv(), Args: []string{"-connect_all", connectAll}})
			}
			a, b := start("a@localhost"), start("b@localhost")
			a.Expect(t, "net_adm:ping(b@localhost).", "pong")
			f := w.fjord("f1@localhost", "FJ_DIST_CONNECT_ALL", "false", "FJ_DIST_NODES", "a@localhost")
			testkit.Within(t, 3*time.Second, "a is connected and probed", func() bool { return peerOf(f, "a@localhost").Kind == "other" })
			a.Expect(t, "{lists:sort(nodes()), global:trans({lock, self()}, fun() -> done end)}.", "{[b@localhost,f1@localhost],done}")
			testkit.During(t, time.Second, "b is connected only to a", func() bool { return b.Eval(t, "nodes(connected).") == "[a@localhost]" })
			if p := peerOf(f, "b@localhost"); p.Node != "" {
				t.Errorf("f1 knows b: %+v", p)
			}
			b.Expect(t, "erpc:call(f1@localhost, erlang, node, []).", "f1@localhost")
		})
	}
}
