package gateway

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// term reads a term as Erlang writes it.
func term(t testing.TB, text string) etf.Term {
	t.Helper()
	x, err := etf.Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return x
}

func newSystem(t testing.TB) *actor.System {
	t.Helper()
	s, err := actor.Start(t.Context(), "test", nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
		defer cancel()
		if err := s.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	return s
}

// echo is an exposed actor: it answers calls with how often it was started,
// and crashes or ends when told to.
type echo struct {
	gateway *Gateway
	starts  *atomic.Int64
	number  int64
}

func (a *echo) Init(self *actor.Self) error {
	a.number = a.starts.Add(1)
	a.gateway.Expose("echo", self.PID())
	return nil
}

func (a *echo) Handle(_ *actor.Self, msg any) error {
	e, ok := msg.(Envelope)
	if !ok || e.Gen == nil {
		return nil
	}
	switch e.Gen.Request {
	case etf.Atom("panic"):
		panic("told to")
	case etf.Atom("fail"):
		return errors.New("it failed")
	case etf.Atom("exit"):
		return &ExitError{Reason: etf.Tuple{etf.Atom("my"), etf.Atom("reason")}}
	}
	return e.Reply(context.Background(), a.number)
}

func (a *echo) Terminate(*actor.Self, error) {}

// echoes starts a gateway and an echo under a supervisor.
func echoes(t *testing.T) (*Gateway, *fakeNode, *actor.System) {
	t.Helper()
	n, sys := newFakeNode(), newSystem(t)
	g := New(n, sys, slog.New(slog.DiscardHandler))
	var starts atomic.Int64
	_, err := sys.Supervise(actor.Spec{Name: "sup", Intensity: 100, Children: []actor.Child{
		{Name: ActorName, Start: func(any) actor.Behaviour { return &gatewayActor{gateway: g} }},
		{Name: "echo", Start: func(any) actor.Behaviour { return &echo{gateway: g, starts: &starts} }},
	}})
	if err != nil {
		t.Fatal(err)
	}
	wait.For(t, "exposed", func() bool { return Exposed(g, "echo") })
	return g, n, sys
}

// call calls the actor from another node. Between the end of one process and
// the start of the next the name is free for some microseconds, which a real
// link does not let a caller see; here the caller may be faster.
func call(t *testing.T, n *fakeNode, what etf.Term) (etf.Term, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	for {
		a, err := n.genCall(ctx, "echo", what)
		var remote *node.RemoteError // its reason may be noproc, too
		if !errors.Is(err, node.ErrNoProc) || errors.As(err, &remote) || ctx.Err() != nil {
			return a, err
		}
	}
}

func TestExposedActorAnswers(t *testing.T) {
	_, n, _ := echoes(t)
	for range 3 {
		if a, err := call(t, n, etf.Atom("hello")); err != nil || a != etf.Term(int64(1)) {
			t.Errorf("%v %v", a, err)
		}
	}
}

// Whatever ends the actor, the caller sees its reason and the very next call is
// answered by the successor.
func TestDeathReachesTheCaller(t *testing.T) {
	tests := []struct {
		request etf.Term
		want    string
	}{
		{etf.Atom("panic"), `{panic,<<"told to">>}`},
		{etf.Atom("fail"), `{error,<<"it failed">>}`},
		{etf.Atom("exit"), `{my,reason}`},
	}
	for _, tt := range tests {
		t.Run(tt.want, func(t *testing.T) {
			_, n, _ := echoes(t)
			for round := int64(1); round < 4; round++ {
				_, err := call(t, n, tt.request)
				var remote *node.RemoteError
				if !errors.As(err, &remote) || !etf.Equal(remote.Reason, term(t, tt.want)) {
					t.Fatalf("round %d: %v", round, err)
				}
				if a, err := call(t, n, etf.Atom("hello")); err != nil || a != etf.Term(round+1) {
					t.Errorf("round %d: %v %v", round, a, err)
				}
			}
		})
	}
}

// TestExitSignalsAreIgnored: no other node ends an actor, nor wears its supervisor out.
func TestExitSignalsAreIgnored(t *testing.T) {
	_, n, _ := echoes(t)
	n.mu.Lock()
	p := n.procs["echo"]
	n.mu.Unlock()
	for _, signal := range []string{"normal", "kill", "killed", "shutdown", "{bad, thing}"} {
		for range 200 {
			p.cb.Exit(etf.Pid{Node: "peer@h"}, term(t, signal))
		}
		if a, err := call(t, n, etf.Atom("hello")); err != nil || a != etf.Term(int64(1)) {
			t.Errorf("after %s: %v %v", signal, a, err)
		}
	}
	select {
	case <-p.ended:
		t.Errorf("ended with %v", p.reason)
	default:
	}
}

// The gateway's own actor may be killed at any time.
func TestGatewayActorIsKilled(t *testing.T) {
	g, n, sys := echoes(t)
	for round := int64(1); round < 5; round++ {
		if pid, ok := sys.Whereis(ActorName); ok {
			_ = sys.Kill(pid)
		}
		if pid, ok := sys.Whereis("echo"); ok {
			_ = sys.Kill(pid)
		}
		wait.For(t, "successor", func() bool {
			a, err := call(t, n, etf.Atom("hello"))
			return err == nil && a == etf.Term(round+1)
		})
	}
	wait.For(t, "exposed", func() bool { return Exposed(g, "echo") }) // it answers a moment earlier
}

// An actor that ends for good takes its name along after the hand-over.
func TestNameIsFreedWithoutSuccessor(t *testing.T) {
	n, sys := newFakeNode(), newSystem(t)
	g := New(n, sys, slog.New(slog.DiscardHandler))
	if _, err := sys.Spawn(ActorName, func() actor.Behaviour { return &gatewayActor{gateway: g} }); err != nil {
		t.Fatal(err)
	}
	var starts atomic.Int64
	pid, err := sys.Spawn("echo", func() actor.Behaviour { return &echo{gateway: g, starts: &starts} })
	if err != nil {
		t.Fatal(err)
	}
	wait.For(t, "exposed", func() bool { return Exposed(g, "echo") })
	n.mu.Lock()
	p := n.procs["echo"]
	n.mu.Unlock()
	_ = sys.Exit(pid, actor.ErrShutdown)
	select {
	case <-p.ended:
	case <-time.After(wait.Timeout):
		t.Fatal("the process stays")
	}
	if p.reason != etf.Term(etf.Atom("shutdown")) {
		t.Errorf("ended with %v", p.reason)
	}
	if len(g.wanted) != 0 || len(g.live) != 0 {
		t.Errorf("kept: %v %v", g.wanted, g.live)
	}
}

// busy is an exposed actor that handles a message when it is told to.
type busy struct {
	gateway *Gateway
	step    chan struct{}
}

func (a *busy) Init(self *actor.Self) error {
	a.gateway.Expose("busy", self.PID())
	return nil
}

func (a *busy) Handle(*actor.Self, any) error {
	<-a.step
	return nil
}

func (a *busy) Terminate(*actor.Self, error) {}

// An actor that does not keep up holds up no link: what is too much is refused, calls with
// an answer, until it goes on.
func TestActorThatDoesNotKeepUp(t *testing.T) {
	n, sys := newFakeNode(), newSystem(t)
	g := New(n, sys, slog.New(slog.DiscardHandler))
	if _, err := sys.Spawn(ActorName, func() actor.Behaviour { return &gatewayActor{gateway: g} }); err != nil {
		t.Fatal(err)
	}
	a := &busy{gateway: g, step: make(chan struct{})}
	if _, err := sys.Spawn("busy", func() actor.Behaviour { return a }); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "exposed", func() bool { return Exposed(g, "busy") })
	n.mu.Lock()
	p := n.procs["busy"]
	n.mu.Unlock()
	for range 2 * maxWaiting {
		p.cb.Message(node.Message{Term: etf.Atom("hello")})
	}
	if answer, err := p.call(t.Context(), "f2@h", etf.Atom("hello")); err != nil || !etf.Equal(answer, term(t, "{error, overloaded}")) {
		t.Errorf("answered %v, %v", answer, err)
	}
	close(a.step)
	wait.For(t, "room again", func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		return len(g.live["busy"].queue) == 0
	})
}
