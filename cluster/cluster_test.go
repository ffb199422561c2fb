package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

func TestTwoNodesPlaceRooms(t *testing.T) {
	all := newLab(t).fjords(t, 2)
	for i, want := range []string{"f1@localhost:4000", "f2@localhost:4000", "f1@localhost:4000"} {
		c, err := all[1].Service().Create(t.Context(), room.Config{})
		if err != nil || c.Address != want {
			t.Errorf("room %d: %q %v", i+1, c.Address, err)
		}
	}
	if lines := all[1].log.Containing("connected to :f1@localhost"); len(lines) != 1 || lines[0] != "INFO [libcluster:epmd_cluster] connected to :f1@localhost" {
		t.Errorf("dialling side logs %q", all[1].log.All())
	}
	if lines := all[0].log.Containing("accepted connection from :f2@localhost"); len(lines) != 1 {
		t.Errorf("accepting side logs %q", all[0].log.All())
	}
	wait.For(t, "the wanted peer is shown as up", func() bool {
		p := all[1].Peers()
		return len(p) == 1 && p[0].State == Up && p[0].Wanted
	})
	if !all[0].Up() || !all[0].Enabled() || !slices.Equal(all[0].Nodes(), []string{"f2@localhost"}) {
		t.Error("status is wrong")
	}
}

func TestFiveNodesThatListOnlyTheFirst(t *testing.T) {
	all := newLab(t).fjords(t, 5)
	seen := map[string]bool{}
	for range 10 {
		c, err := all[4].Service().Create(t.Context(), room.Config{})
		if err != nil {
			t.Fatal(err)
		}
		seen[c.Address] = true
	}
	if len(seen) != 5 {
		t.Errorf("ten rooms landed on %v", seen)
	}
	for _, x := range all {
		if w := x.log.Containing("WARN"); len(w) != 0 {
			t.Errorf("%s: %q", x.name, w)
		}
	}
}

func TestRealIDStorm(t *testing.T) {
	testkit.Simulate(t, nil, func(t *testing.T) {
		all := newLab(t).fjords(t, 4)
		for round := range 3 {
			id := room.ID(fmt.Sprint("mine", round))
			var mu sync.Mutex
			var wg sync.WaitGroup
			made, exists := 0, 0
			for i := range 200 {
				wg.Go(func() {
					_, err := all[i%4].Service().Create(context.Background(), room.Config{RoomID: id})
					mu.Lock()
					defer mu.Unlock()
					switch {
					case err == nil:
						made++
					case errors.Is(err, room.ErrExists):
						exists++
					default:
						t.Error(err)
					}
				})
			}
			wg.Wait()
			owners := slices.DeleteFunc(slices.Clone(all), func(n *labNode) bool { return !n.rooms.Has(id) })
			if made != 1 || exists != 199 || len(owners) != 1 {
				t.Errorf("%d made, %d refused; %d nodes have the room", made, exists, len(owners))
			}
		}
	})
}

func TestRealBurst(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjords(t, 4)
	var wg sync.WaitGroup
	for i := range 200 {
		wg.Go(func() {
			if _, err := all[i%4].Service().Create(context.Background(), room.Config{}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	for _, x := range all {
		if n := x.rooms.Usage().Rooms; n < 45 || n > 55 {
			t.Errorf("%s has %d of 200 rooms", x.name, n)
		}
	}
}

// A member that stops answering never makes a creation take more than 1.5 s.
func TestFrozenMember(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	x := l.fjordWith(t, "f1@localhost", "", func(o *Options) { o.UsageLimit = members.UsageLimit })
	mute := l.node(t, "mute@localhost", "cookie")
	freeze := make(chan struct{})
	mute.Handle(fishjamService, "get_resource_usage", 0, func(ctx context.Context, _ node.Caller, _ []etf.Term) (etf.Term, error) {
		select {
		case <-freeze:
			<-ctx.Done() // no answer
			return nil, ctx.Err()
		default:
			return term(t, `#{node => mute@localhost, forwarded_tracks_number => 0, rooms_number => 0}`), nil
		}
	})
	if _, err := mute.Spawn(fishjamService, node.Callbacks{Message: func(node.Message) {}}); err != nil {
		t.Fatal(err)
	}
	if _, err := mute.Connect(t.Context(), "f1@localhost"); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "mute is a member", func() bool {
		m := x.Members()
		return len(m) == 1 && m[0].Server
	})
	limited := func(what string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 4500*time.Millisecond)
		defer cancel()
		begin := time.Now()
		c, err := x.Service().Create(ctx, room.Config{})
		if err != nil || c.Address != "f1@localhost:4000" {
			t.Errorf("%s: %q %v", what, c.Address, err)
		}
		t.Logf("%s took %s", what, time.Since(begin))
	}
	limited("frozen between usage and creation")
	close(freeze)
	for range 3 {
		limited("left out")
	}
	x.members.Up("mute@localhost", 0)                   // as after a new link
	wait.For(t, "the node is left alone", func() bool { // a deadline that passes during a pause of the process does not count
		limited("frozen at usage")
		return len(x.log.Containing("INFO node did not say")) > 0
	})
	// Of a node that has not shown yet what it is, nobody is warned.
	if len(x.log.Containing("member left out")) != 1 || len(x.log.Containing("INFO node did not say")) != 1 {
		t.Errorf("log %q", x.log.All())
	}
}

// exit(Pid, kill) on the actor behind a name: the successor answers at once.
func TestRoomServiceIsKilled(t *testing.T) {
	l := newLab(t)
	x := l.fjord(t, "f1@localhost", "")
	peer := l.node(t, "peer@localhost", "cookie")
	for _, name := range []string{fishjamService, "Elixir.Jellyfish.RoomService"} {
		for range 5 {
			pid, ok := x.sys.Whereis(name)
			if !ok {
				t.Fatalf("%s is not registered", name)
			}
			if err := x.sys.Kill(pid); err != nil {
				t.Fatal(err)
			}
			wait.For(t, "successor answers", func() bool {
				config := strings.TrimSuffix(name, "RoomService") + "Room.Config"
				answer, err := peer.Client().Call(t.Context(), etf.T(etf.Atom(name), etf.Atom(x.name)), term(t, "{create_room, #{'__struct__' => '"+config+"'}}"))
				created, ok := answer.(etf.Tuple) // else noproc, or the DOWN of the old one
				return err == nil && ok && len(created) == 3 && created[0] == etf.Term(etf.Atom("ok"))
			})
		}
	}
	if answer, err := peer.Client().Call(t.Context(), etf.T(etf.Atom(fishjamService), etf.Atom(x.name)), etf.Atom("what")); err != nil || !etf.Equal(answer, term(t, "{error, unknown_call}")) {
		t.Errorf("unknown call: %v %v", answer, err)
	}
}

func TestNodesOfAPeerAreServed(t *testing.T) {
	l := newLab(t)
	all := l.fjords(t, 2)
	peer := l.node(t, "peer@localhost", "cookie")
	client := fishjam.NewClient(peer)
	nodes, err := client.Nodes(t.Context(), all[0].name)
	if err != nil || !slices.Contains(nodes, "f2@localhost") {
		t.Errorf("%v %v", nodes, err)
	}
	for _, d := range fishjam.Dialects() {
		server, id := fishjam.Remote{Node: all[0].name, Dialect: d}, room.NewID()
		if _, err := client.Usage(t.Context(), server); err != nil {
			t.Errorf("%s: usage: %v", d, err)
		}
		c, err := client.Create(t.Context(), server, room.Config{RoomID: id}, false)
		if err != nil || c.Address != "f1@localhost:4000" || !all[0].rooms.Has(id) {
			t.Errorf("%s: create: %+v %v", d, c, err)
		}
		if err := client.Rooms(server).Delete(t.Context(), id); err != nil || all[0].rooms.Has(id) {
			t.Errorf("%s: delete: %v", d, err)
		}
	}
}

func TestReasonsAreTyped(t *testing.T) {
	l := newLab(t)
	l.node(t, "other@localhost", "another cookie")
	x := l.fjord(t, "f1@localhost", "other@localhost none@localhost f9@no-such-host.invalid a@b.c")
	want := map[string]string{
		"other@localhost": "cookie_mismatch", "none@localhost": "not_registered", "f9@no-such-host.invalid": "name_kind", "a@b.c": "name_kind",
	}
	wait.For(t, "reasons", func() bool {
		n := 0
		for _, p := range x.Peers() {
			if p.Reason.Kind == want[p.Node] {
				n++
			}
		}
		return n == len(want)
	})
	for name, kind := range want {
		if lines := x.log.Containing("unable to connect to " + etf.InspectAtom(etf.Atom(name)) + ": " + kind); len(lines) == 0 {
			t.Errorf("%s: %q", name, x.log.All())
		}
	}
}

func TestKilledNodeComesBack(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	x := l.fjord(t, "f1@localhost", "f2@localhost")
	n := l.node(t, "f2@localhost", "cookie")
	wait.For(t, "linked", func() bool { return x.NodesInCluster() == 2 })
	stopNode(t, n)
	wait.For(t, "gone", func() bool { return x.NodesInCluster() == 1 })
	l.node(t, "f2@localhost", "cookie")
	wait.For(t, "back", func() bool { return x.NodesInCluster() == 2 })
}

// crashing fails each time it runs.
type crashing struct{ runs chan struct{} }

func (crashing) Name() string { return "CRASHING" }

func (c crashing) Run(context.Context, func(Targets)) error {
	select {
	case c.runs <- struct{}{}:
	default:
	}
	panic("always")
}

func TestStandalone(t *testing.T) {
	sys := newSystem(t)
	local := roomactor.NewLocal(roomactor.LocalOptions{Address: "here", System: sys})
	spec := local.SupervisorSpec()
	c, err := Start(t.Context(), Options{System: sys, Local: local, Rooms: &spec})
	if err != nil {
		t.Fatal(err)
	}
	if made, err := c.Service().Create(t.Context(), room.Config{}); err != nil || made.Address != "here" {
		t.Errorf("%+v %v", made, err)
	}
	if c.Enabled() || c.Up() || c.NodesInCluster() != 0 || c.Nodes() != nil || c.Members() != nil || c.Peers() != nil {
		t.Error("a standalone node claims to be in a cluster")
	}
	if err := c.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}

// When the tree has given up, the program hears of it, once.
func TestEndOfTheTreeIsTold(t *testing.T) {
	sys := newSystem(t)
	local := roomactor.NewLocal(roomactor.LocalOptions{System: sys})
	spec := local.SupervisorSpec()
	c, err := Start(t.Context(), Options{System: sys, Local: local, Rooms: &spec})
	if err != nil {
		t.Fatal(err)
	}
	root, ok := sys.Whereis(rootName)
	if !ok {
		t.Fatal("no root")
	}
	if err := sys.Kill(root); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-c.Failed():
		if !errors.Is(err, actor.ErrKilled) {
			t.Errorf("told %v", err)
		}
	case <-time.After(wait.Timeout):
		t.Fatal("nobody is told")
	}
	if err := c.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestCrashingStrategyIsRestarted(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	sys := newSystem(t)
	n := l.node(t, "f1@localhost", "cookie")
	local := roomactor.NewLocal(roomactor.LocalOptions{System: sys})
	spec := local.SupervisorSpec()
	runs := make(chan struct{}, 100)
	c, err := Start(t.Context(), Options{Node: n, System: sys, Local: local, Rooms: &spec, Strategies: []Strategy{crashing{runs}}})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		select {
		case <-runs:
		case <-time.After(wait.Timeout):
			t.Fatal("the strategy is not run again")
		}
	}
	if _, ok := sys.Whereis("room.supervisor"); !ok {
		t.Error("the rooms were taken along")
	}
	if err := c.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}
