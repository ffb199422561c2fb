package absence

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"testing"

	"go.uber.org/goleak"

	"github.com/fjord-media/fjord/cluster/internal/bus"
	"github.com/fjord-media/fjord/cluster/internal/command"
	"github.com/fjord-media/fjord/cluster/internal/directory"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/remoterooms"
	"github.com/fjord-media/fjord/cluster/internal/roomid"
	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testNode serves the calls that a Reconciler makes, and follows a probe as package cluster does.
type testNode struct {
	fishjam.Handler  // nil: no other call arrives
	members.Observer // likewise
	reconciler       *Reconciler
	handlers         members.Handlers
}

func (n *testNode) Info() fishjam.Info                 { return fishjam.Info{} }
func (n *testNode) Has(id room.ID) bool                { return n.reconciler.Rooms.Has(id) }
func (n *testNode) FoundFjord(context.Context, string) {}

func (n *testNode) Probed(ctx context.Context, server fishjam.Remote, info fishjam.Info) {
	n.reconciler.Exchange(ctx, server.Node, info)
}

func (n *testNode) Answer(ctx context.Context, request string, args []byte) ([]byte, error) {
	if request == command.Request {
		return command.Serve(ctx, localrooms.New(localrooms.Options{Local: n.reconciler.Rooms}), args)
	}
	return n.handlers[request](ctx, args)
}

// connected starts the Reconcilers of real nodes that have probed each other.
func connected(t *testing.T, size int) (all []*Reconciler) {
	t.Helper()
	epmdPort := int(mapper.Start(t).Port())
	for i := range size {
		all = append(all, startNode(t, fmt.Sprintf("f%d@localhost", i+1), epmdPort))
	}

	eachPair := func(do func(a *Reconciler, other string)) {
		for _, a := range all {
			for _, b := range all {
				if a != b {
					do(a, b.Self)
				}
			}
		}
	}
	eachPair(func(a *Reconciler, other string) { a.Members.Up(other, 0) })
	eachPair(func(a *Reconciler, other string) {
		wait.For(t, "the probe", func() bool {
			a.Client.Probe(t.Context(), other)
			return a.Members.Get(other).Identified
		})
	})
	return all
}

func startNode(t *testing.T, name string, epmdPort int) *Reconciler {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	stopLater := func(stop func(context.Context) error) {
		t.Cleanup(func() {
			ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
			defer cancel()
			check(stop(ctx))
		})
	}

	system, err := actor.Start(t.Context(), "test", nil)
	check(err)
	stopLater(system.Stop)
	rooms := roomactor.NewLocal(roomactor.LocalOptions{System: system, Events: func(room.Event) {}})
	_, err = system.Supervise(rooms.SupervisorSpec())
	check(err)

	erlang, err := node.Start(t.Context(), node.Options{Name: name, Cookie: "cookie", EPMD: node.EPMDExternal, EPMDPort: epmdPort})
	check(err)
	stopLater(erlang.Stop)

	log := slog.New(slog.DiscardHandler)
	group, trouble := run.NewGroup(t.Context(), name, log), logx.NewRepeats(log)
	stopLater(group.StopAndWait)

	view := members.NewView(0, false, nil, nil)
	client := members.NewClient(erlang, view, group, log)
	others := remoterooms.NewTable(view, 0, bus.PortOf(bus.New()))
	a, err := New(Options{
		Self: name, Rooms: rooms, Copies: NewCopies(nil), Custom: roomid.NewCustom(rooms.Has), Members: view, Client: client, Group: group, Log: log, Trouble: trouble,
		Directory: &directory.Directory{Self: name, Client: client, Members: view, Others: others, Has: rooms.Has, Trouble: trouble},
	})
	check(err)

	n := &testNode{reconciler: a, handlers: a.Handlers()}
	maps.Copy(n.handlers, a.Copies.Handlers())
	client.Subscribe(n)
	fishjam.Serve(erlang, n, func() etf.Pid { return etf.Pid{} }, log)
	return a
}
