package beam

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/pubsub"
)

// connected is start, but also waits for the first node, whose side of a connection is up later.
func connected(t *testing.T, names ...string) []*Node {
	t.Helper()
	all := start(t, names...)
	wait.For(t, "the first node is connected", func() bool { return len(all[0].Nodes()) == len(all)-1 })
	return all
}

func pubSubOf(t *testing.T, n *Node) *pubsub.PubSub {
	t.Helper()
	ps, err := n.PubSub("Shop")
	must(t, err)
	return ps
}

// waitForWorkers waits until n knows the PubSub of so many nodes, its own included. A peer that
// freezes before it has announced its workers gets broadcasts only for a few seconds.
func waitForWorkers(t *testing.T, n *Node, nodes int) {
	t.Helper()
	wait.For(t, "the workers are announced", func() bool {
		return len(n.scope.Members(etf.Atom("Elixir.Shop.Adapter"))) == nodes
	})
}

// counted subscribes to the topic "x" and registers the process counter. It counts what both receive.
func counted(t *testing.T, n *Node) *atomic.Int64 {
	t.Helper()
	var count atomic.Int64
	_, err := pubSubOf(t, n).Subscribe("x", func(pubsub.Message) { count.Add(1) })
	must(t, err)
	_, err = n.Spawn("counter", node.Callbacks{Message: func(node.Message) { count.Add(1) }})
	must(t, err)
	return &count
}

// freeze makes peer stop reading its connection to n, until thaw is called or the test ends.
func freeze(t *testing.T, n, peer *Node) (thaw func()) {
	t.Helper()
	frozen, thawed := make(chan struct{}), make(chan struct{})
	p, err := peer.Spawn("", node.Callbacks{Message: func(node.Message) { close(frozen); <-thawed }})
	must(t, err)
	must(t, n.Client().Send(t.Context(), p.Pid(), 1))
	wait.Receive(t, "the peer freezes", frozen)
	thaw = sync.OnceFunc(func() { close(thawed) })
	t.Cleanup(thaw)
	return thaw
}

func TestStopDeliversEveryAcceptedBroadcast(t *testing.T) {
	all := connected(t, "a", "b")
	count, ps := counted(t, all[1]), pubSubOf(t, all[0])
	var accepted atomic.Int64
	refused := make(chan error)
	go func() {
		for {
			if err := ps.Broadcast("x", 1); err != nil {
				refused <- err
				return
			}
			if accepted.Add(1) > 500 {
				time.Sleep(time.Microsecond) // bounds the backlog on a busy machine
			}
		}
	}()
	wait.For(t, "broadcasts are in flight", func() bool { return accepted.Load() > 500 })
	must(t, all[0].Stop(t.Context()))
	if err := <-refused; !errors.Is(err, pubsub.ErrStopped) {
		t.Errorf("got %v, want ErrStopped", err)
	}
	wait.For(t, "all arrive", func() bool { return count.Load() == accepted.Load() })
}

func TestStopReturnsAfterThePeerHasReadAll(t *testing.T) {
	for _, size := range []int{10, 8 << 20} { // the socket takes the first at once
		all := connected(t, "a", "b")
		count, thaw := counted(t, all[1]), freeze(t, all[0], all[1])
		must(t, all[0].Server("b@localhost", "counter").Cast(t.Context(), make([]byte, size)))
		time.AfterFunc(50*time.Millisecond, thaw)
		must(t, all[0].Stop(t.Context()))
		if count.Load() != 1 {
			t.Errorf("the cast of %d bytes has not arrived", size)
		}
	}
}

func TestPubSubStopSendsItsQueue(t *testing.T) {
	all := connected(t, "a", "b")
	count, ps := counted(t, all[1]), pubSubOf(t, all[0])
	thaw := freeze(t, all[0], all[1])
	for range 100 {
		must(t, ps.Broadcast("x", make([]byte, 100_000)))
	}
	time.AfterFunc(50*time.Millisecond, thaw)
	must(t, ps.Stop(t.Context()))
	wait.For(t, "all arrive", func() bool { return count.Load() == 100 })
}

// The peer never thaws, so only Stop's own limit lets it return before the hour is over.
func TestStopNamesTheFrozenPeer(t *testing.T) {
	all := connected(t, "a", "frozen", "healthy")
	count, ps := counted(t, all[2]), pubSubOf(t, all[0])
	pubSubOf(t, all[1])
	waitForWorkers(t, all[0], len(all))
	freeze(t, all[0], all[1])
	for range 16 {
		must(t, ps.Broadcast("x", make([]byte, 1<<20)))
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	err := all[0].Stop(ctx)
	if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, node.ErrStopTimeout) || strings.Contains(err.Error(), "healthy") ||
		!strings.Contains(err.Error(), "broadcasts of Shop to frozen@localhost are not sent") ||
		!strings.Contains(err.Error(), "messages to frozen@localhost are not sent") {
		t.Errorf("got %v", err)
	}
	wait.For(t, "the healthy node gets all", func() bool { return count.Load() == 16 })
}

func TestStopWarnsOfAPeerThatDoesNotConfirm(t *testing.T) {
	book := captureDefaultLog(t)
	all := connected(t, "a", "b")
	freeze(t, all[0], all[1])
	must(t, all[0].Stop(t.Context()))
	waitLog(t, book, "WARN node did not confirm", "b@localhost")
}

func TestStopWithCancelledContextNamesWhatIsQueued(t *testing.T) {
	opts := Options{Name: "b@localhost", Cookie: "secret", EPMDPort: int(mapper.Start(t).Port()), EPMD: node.EPMDExternal}
	peer, err := Start(t.Context(), opts)
	must(t, err)
	t.Cleanup(func() { must(t, peer.Stop(context.Background())) })
	opts.Name = "a@localhost"
	n, err := Start(t.Context(), opts)
	must(t, err)
	freeze(t, n, peer)
	for range 16 {
		must(t, pubSubOf(t, n).DirectBroadcast("b@localhost", "x", make([]byte, 1<<20)))
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err = n.Stop(ctx)
	if !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "to b@localhost are not sent") {
		t.Errorf("got %v", err)
	}
}

func TestFullPeerQueueIsAnError(t *testing.T) {
	book := captureDefaultLog(t)
	all := connected(t, "a", "b")
	ps := pubSubOf(t, all[0])
	pubSubOf(t, all[1])
	waitForWorkers(t, all[0], len(all))
	freeze(t, all[0], all[1])
	const size = 1 << 20
	large := make([]byte, size)
	var err error
	accepted := -1
	for ; err == nil && accepted < 2*node.MaxMailboxBytes/size; accepted++ {
		err = ps.Broadcast("x", large)
	}
	if !errors.Is(err, pubsub.ErrBusy) || !strings.Contains(err.Error(), "b@localhost") || accepted < node.MaxMailboxBytes/size-1 {
		t.Errorf("got %v after %d broadcasts", err, accepted)
	}
	all[0].Disconnect("b@localhost", nil)
	waitLog(t, book, "WARN node disconnected before its queued broadcasts were sent", "b@localhost")
}

func TestSubscriberLimits(t *testing.T) {
	captureDefaultLog(t)
	ps := pubSubOf(t, start(t, "a")[0])
	large := make([]byte, 1<<20)
	for name, c := range map[string]struct {
		message        any
		options        []pubsub.SubscribeOption
		sent, received int
	}{
		"many small messages":    {1, nil, 20_000, 20_000},
		"too many bytes":         {large, nil, 300, 255},
		"a small explicit limit": {1, []pubsub.SubscribeOption{pubsub.Queue(5)}, 10, 5},
		"a large explicit limit": {large, []pubsub.SubscribeOption{pubsub.Queue(400)}, 300, 300},
	} {
		var count atomic.Int64
		blocked, release := make(chan struct{}), make(chan struct{})
		sub, err := ps.Subscribe(name, func(m pubsub.Message) {
			if m.Term == nil {
				close(blocked)
				<-release
				return
			}
			count.Add(1)
		}, c.options...)
		must(t, err)
		must(t, ps.LocalBroadcast(name, nil))
		wait.Receive(t, "the subscriber blocks", blocked)
		for range c.sent {
			must(t, ps.LocalBroadcast(name, c.message))
		}
		close(release)
		wait.For(t, name, func() bool {
			return count.Load() == int64(c.received) && errors.Is(sub.Err(), pubsub.ErrSlow) == (c.received < c.sent)
		})
	}
}

func TestUnencodablePostIsLogged(t *testing.T) {
	book := captureDefaultLog(t)
	all := connected(t, "a", "b")
	must(t, all[0].Client().Post(etf.T(etf.Atom("x"), etf.Atom("b@localhost")), etf.Map{{Key: 1, Value: 1}, {Key: 1, Value: 2}}))
	waitLog(t, book, "WARN a signal cannot be sent", "b@localhost")
}

func TestHandleServesBothModuleNames(t *testing.T) {
	all := connected(t, "a", "b")
	returns := func(text string) node.Function {
		return func(context.Context, node.Caller, []etf.Term) (etf.Term, error) { return etf.Atom(text), nil }
	}
	all[0].Handle("Shop.Calc", "f", 0, returns("short"))
	all[0].HandleQuick("Quick", "f", 0, returns("quick"))
	all[0].Handle("Elixir.Both", "f", 0, returns("full"))
	all[0].Handle("Both", "f", 0, returns("short"))
	all[0].Handle("Gone", "f", 0, returns("gone"))
	all[0].Handle("Gone", "f", 0, nil)
	for module, want := range map[string]etf.Term{
		"Shop.Calc": etf.Atom("short"), "Elixir.Shop.Calc": etf.Atom("short"), "Elixir.Quick": etf.Atom("quick"),
		"Both": etf.Atom("short"), "Elixir.Both": etf.Atom("full"), "Gone": nil, "Elixir.Gone": nil,
	} {
		if got, err := all[1].Call(t.Context(), "a@localhost", module, "f"); got != want {
			t.Errorf("%s: got %v, %v, want %v", module, got, err, want)
		}
	}
}

func TestSecondStopWaitsForTheFirst(t *testing.T) {
	all := connected(t, "a", "b")
	count, ps := counted(t, all[1]), pubSubOf(t, all[0])
	thaw := freeze(t, all[0], all[1])
	must(t, all[0].Server("b@localhost", "counter").Cast(t.Context(), make([]byte, 8<<20)))
	first := make(chan error, 1)
	go func() { first <- all[0].Stop(t.Context()) }()
	wait.For(t, "the first Stop has begun", func() bool { return ps.LocalBroadcast("x", 1) != nil })
	time.AfterFunc(50*time.Millisecond, thaw)
	must(t, errors.Join(all[0].Stop(t.Context()), <-first))
	if count.Load() != 1 {
		t.Error("the cast has not arrived")
	}
}

func TestDroppedReplyIsLogged(t *testing.T) {
	book := captureDefaultLog(t)
	all := connected(t, "a", "b")
	release, reply := make(chan struct{}), make([]byte, 32<<20)
	s, err := all[0].Serve("", OnCall(func(context.Context, int) ([]byte, error) {
		<-release
		defer func() { reply = nil }() // the first reply fills the connection, and the others its outbox
		return reply, nil
	}))
	must(t, err)
	caller := all[1].Client()
	call := etf.T(etf.Atom("$gen_call"), etf.T(caller.Pid(), all[1].MakeRef()), 1)
	for range 1<<16 + 10 {
		must(t, caller.Send(t.Context(), s.Pid(), call))
	}
	must(t, all[1].Ping(t.Context(), "a@localhost"))
	freeze(t, all[0], all[1])
	close(release)
	waitLog(t, book, "WARN service dropped a reply", node.ErrBusy.Error())
	all[0].Disconnect("b@localhost", nil)
}

func TestBroadcastReachesANodeBeforeItAnnouncesItsWorkers(t *testing.T) {
	all := connected(t, "a", "b")
	count, thaw := counted(t, all[1]), freeze(t, all[0], all[1])
	must(t, pubSubOf(t, all[0]).Broadcast("x", 1))
	thaw()
	wait.For(t, "it arrives", func() bool { return count.Load() == 1 })
}
