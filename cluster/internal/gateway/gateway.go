// Package gateway exposes Ergo actors under the registered names that BEAM nodes call.
//
// Invariant: an exposed name has at most one pid, and each death of its actor reaches remote monitors and links.
// Gateway is public in package cluster, so what only that package needs is a function, not a method.
package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// ActorName is the name under which NewActor's actor must be registered.
const ActorName = "cluster.gateway"

// handOver is how long the identity of a dead actor is kept for its successor,
// so that a caller that sees the DOWN finds the successor behind the name.
const handOver = 200 * time.Millisecond

// startWait is the pause between two looks at an actor that is being started,
// startLimit how long that may last.
const (
	startWait  = time.Millisecond
	startLimit = 5 * time.Second
)

// Process is what the gateway needs of a *node.Process.
type Process interface {
	Pid() etf.Pid
	PostReply(r node.GenRequest, answer etf.Term) error
	Terminate(reason etf.Term)
}

// Node is what the gateway needs of an Erlang node.
type Node interface {
	// Spawn makes a process, which init gets before anybody can find it.
	Spawn(name string, init func(Process), cb node.Callbacks) error
}

// actors is what the gateway needs of an *actor.System.
type actors interface {
	Send(to actor.PID, msg any) error
	SendName(name string, msg any) error
	Whereis(name string) (actor.PID, bool)
	Kill(pid actor.PID) error
	Exit(pid actor.PID, reason error) error
	Watch(pid actor.PID, fn func(reason error)) error
}

// Envelope is what came from another node for an exposed actor.
type Envelope struct {
	From etf.Pid // zero when unknown
	Term etf.Term
	// Gen is the parsed request of a gen_server call or cast; nil for any other
	// message.
	Gen *node.GenRequest

	proc    Process
	waiting chan struct{} // one for each that the actor has not handled yet
}

// Reply answers a gen_server call; nothing happens for a cast or a plain message. It
// does not wait, so that a node that reads no answers keeps nobody else from his.
func (e Envelope) Reply(_ context.Context, answer etf.Term) error {
	if e.Gen == nil || e.Gen.Cast {
		return nil
	}
	return e.proc.PostReply(*e.Gen, answer)
}

// Handled is called by the actor system once the actor has handled e.
func (e Envelope) Handled() {
	if e.waiting != nil {
		<-e.waiting
	}
}

// maxWaiting bounds the messages that wait for an exposed actor. Further calls are answered
// with {error, overloaded}, further messages are dropped: the links that bring them go on.
const maxWaiting = 1 << 14

// ExitError ends an exposed actor with a term as its reason, which monitors and links
// get as it is.
type ExitError struct{ Reason etf.Term }

// Error shows the term.
func (e *ExitError) Error() string { return "exit: " + etf.String(e.Reason) }

// Gateway is the bridge between Ergo's actors and BEAM names and pids. An
// exposed actor has a registered name and a pid of the Erlang node: messages
// reach it as Envelopes, and its death reaches remote monitors and links with its
// reason. Exit signals of other nodes are ignored: each would cost a restart, and
// enough of them the supervisor. Its successor, started by the supervisor and exposed
// under the same name, has a new pid.
//
// The tables are shared; one actor brings what is exposed in line with what is
// to be exposed, so that all changes happen in one place and one after the
// other. It may crash at any moment: its successor goes on from the tables.
type Gateway struct {
	node    Node
	actors  actors
	log     *slog.Logger
	trouble *logx.Repeats

	reconciling sync.Mutex // a killed gateway actor may still be at it when its successor begins

	mu     sync.Mutex
	wanted map[string]exposeRequest
	live   map[string]*exposure
}

// exposeRequest is an actor that is to have a name.
type exposeRequest struct {
	pid   actor.PID
	until time.Time // when its start must be over
}

type exposure struct {
	pid    actor.PID
	proc   Process
	queue  chan struct{} // Envelope.waiting
	dead   bool
	reason error
	until  time.Time // dead: the end of the hand-over
}

// New makes one that exposes nothing yet.
func New(n Node, a actors, log *slog.Logger) *Gateway {
	return &Gateway{node: n, actors: a, log: log, trouble: logx.NewRepeats(log), wanted: map[string]exposeRequest{}, live: map[string]*exposure{}}
}

// Expose gives pid, an actor registered under name, the same name on the Erlang
// node. The actor calls it in its Init, so that it is exposed again after each
// restart. It does not wait.
func (g *Gateway) Expose(name string, pid actor.PID) {
	g.mu.Lock()
	g.wanted[name] = exposeRequest{pid: pid, until: time.Now().Add(startLimit)}
	g.mu.Unlock()
	g.wakeActor()
}

// Exposed says whether an actor is behind the name now.
func Exposed(g *Gateway, name string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	x := g.live[name]
	return x != nil && !x.dead
}

// AnyPid returns a function that gives the pid of some exposed actor; zero when there is none.
func AnyPid(g *Gateway) func() etf.Pid { return g.anyPid }

func (g *Gateway) anyPid() etf.Pid {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, x := range g.live {
		if !x.dead {
			return x.proc.Pid()
		}
	}
	return etf.Pid{}
}

// wake has an actor look at what is due.
type wake struct{}

func (g *Gateway) wakeActor() {
	// Without a gateway actor nothing is lost: it looks at the tables first.
	_ = g.actors.SendName(ActorName, wake{})
}

// step is what is to be done about a name.
type step int

const (
	stepNone step = iota
	stepWait      // the dead actor's successor may come
	stepSwap      // end the dead identity, begin the successor's if there is one
	stepAdd       // begin an identity
)

// next decides about one name.
func (g *Gateway) next(name string, now time.Time) (s step, x *exposure, want actor.PID, wait time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	x, want = g.live[name], g.wanted[name].pid
	if x != nil && !x.dead {
		return stepNone, nil, want, 0
	}
	if x != nil && want == x.pid {
		if now.Before(x.until) {
			return stepWait, nil, want, x.until.Sub(now)
		}
		want = actor.PID{} // nobody has come
	}
	if want != (actor.PID{}) && !g.started(name, want) {
		if now.Before(g.wanted[name].until) {
			return stepWait, nil, want, startWait
		}
		want = actor.PID{} // it has ended before it was started
	}
	if want == (actor.PID{}) {
		delete(g.wanted, name)
	}
	if x == nil {
		return stepAdd, nil, want, 0
	}
	delete(g.live, name)
	return stepSwap, x, want, 0
}

// started says whether an actor's start is over. It calls Expose before that,
// and its supervisor learns only of what ends after it.
func (g *Gateway) started(name string, pid actor.PID) bool {
	p, ok := g.actors.Whereis(name)
	return ok && p == pid
}

// reconcile does what the tables ask for and says when to look again (0: when poked).
func (g *Gateway) reconcile() (again time.Duration) {
	g.reconciling.Lock()
	defer g.reconciling.Unlock()
	now := time.Now()
	for _, name := range g.names() {
		s, x, want, wait := g.next(name, now)
		if s == stepSwap {
			// The name is free, monitors and links are told.
			x.proc.Terminate(reasonTerm(x.reason))
		}
		if (s == stepSwap || s == stepAdd) && want != (actor.PID{}) {
			if err := g.expose(name, want); err != nil {
				g.log.Error("name cannot be registered", "name", name, "error", err)
				wait = time.Second
			}
		}
		if wait > 0 && (again == 0 || wait < again) {
			again = wait
		}
	}
	return again
}

// names lists what is wanted or live.
func (g *Gateway) names() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	var names []string
	for name := range g.wanted {
		names = append(names, name)
	}
	for name := range g.live {
		if _, ok := g.wanted[name]; !ok {
			names = append(names, name)
		}
	}
	return names
}

// expose gives an actor its identity. It is watched first, so that its reason
// is known however soon it ends.
func (g *Gateway) expose(name string, pid actor.PID) error {
	x := &exposure{pid: pid, queue: make(chan struct{}, maxWaiting)}
	if err := g.actors.Watch(pid, func(reason error) { g.died(x, reason) }); err != nil {
		g.forget(name, pid) // it has ended; its successor will come
		return nil
	}
	err := g.node.Spawn(name, func(p Process) { x.proc = p }, node.Callbacks{
		Message: func(m node.Message) { g.deliver(name, x, m) },
		Exit:    func(etf.Pid, etf.Term) {}, // nobody may end it
	})
	if err != nil {
		return err
	}
	g.mu.Lock()
	g.live[name] = x
	ended := x.dead
	g.mu.Unlock()
	if ended {
		g.wakeActor()
	}
	return nil
}

// forget drops a wish for an actor that has ended.
func (g *Gateway) forget(name string, pid actor.PID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.wanted[name].pid == pid {
		delete(g.wanted, name)
	}
}

// died marks an exposure; the actor is told to withdraw it.
func (g *Gateway) died(x *exposure, reason error) {
	g.mu.Lock()
	x.dead, x.reason, x.until = true, reason, time.Now().Add(handOver)
	g.mu.Unlock()
	g.wakeActor()
}

// deliver runs on a link's reader, which it must not hold up.
func (g *Gateway) deliver(name string, x *exposure, m node.Message) {
	e := Envelope{From: m.From, Term: m.Term, proc: x.proc, waiting: x.queue}
	if req, ok := node.ParseGen(m.Term); ok {
		e.Gen = &req
	}
	select {
	case x.queue <- struct{}{}:
	default:
		g.trouble.Log(slog.LevelWarn, name, "too many messages of other nodes wait; further ones are refused", "name", name, "node", string(m.From.Node))
		if e.Gen != nil {
			_ = x.proc.PostReply(*e.Gen, etf.Tuple{etf.Atom("error"), etf.Atom("overloaded")}) // fails only without a link
		}
		return
	}
	if err := g.actors.Send(x.pid, e); err != nil {
		e.Handled()
		g.log.Debug("message for an actor that is gone", "error", err)
	}
}

// reasonTerm is an actor's reason as BEAM processes see it.
func reasonTerm(reason error) etf.Term {
	var exit *ExitError
	var panicked *actor.PanicError
	switch {
	case reason == nil, errors.Is(reason, actor.ErrNormal):
		return etf.Atom("normal")
	case errors.Is(reason, actor.ErrKilled):
		return etf.Atom("killed")
	case errors.Is(reason, actor.ErrShutdown):
		return etf.Atom("shutdown")
	case errors.Is(reason, actor.ErrNoActor):
		return etf.Atom("noproc")
	case errors.As(reason, &exit):
		return exit.Reason
	case errors.As(reason, &panicked):
		return etf.Tuple{etf.Atom("panic"), []byte(fmt.Sprint(panicked.Value))}
	}
	return etf.Tuple{etf.Atom("error"), []byte(reason.Error())}
}

// gatewayActor is the actor of a Gateway.
type gatewayActor struct {
	gateway *Gateway
	cancel  func()
}

// NewActor makes the actor that applies the tables of g.
func NewActor(g *Gateway) actor.Behaviour { return &gatewayActor{gateway: g} }

func (a *gatewayActor) Init(self *actor.Self) error {
	a.reconcile(self)
	return nil
}

func (a *gatewayActor) Handle(self *actor.Self, msg any) error {
	if _, ok := msg.(wake); ok {
		a.reconcile(self)
	}
	return nil
}

func (a *gatewayActor) Terminate(*actor.Self, error) {
	if a.cancel != nil {
		a.cancel()
	}
}

func (a *gatewayActor) reconcile(self *actor.Self) {
	if a.cancel != nil {
		a.cancel()
		a.cancel = nil
	}
	if d := a.gateway.reconcile(); d > 0 {
		a.cancel = self.SendAfter(d, wake{})
	}
}
