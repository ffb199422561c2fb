// Package beam makes a Go program a node among Erlang and Elixir nodes:
//
//	n, err := beam.Start(ctx, beam.Options{Name: "go@localhost"})
//	if err != nil {
//		return err
//	}
//	defer n.Stop(context.Background())
//	var price int
//	err = n.Server("shop@localhost", "Shop.Prices").Call(ctx, etf.T(etf.Atom("price"), "apple"), &price)
//
// The other way round, GenServer.call({Prices, :"go@localhost"}, {:price, "apple"}) reaches a
// server in Go:
//
//	type Price struct {
//		_   struct{} `etf:"{price}"`
//		SKU string
//	}
//	err = n.Supervise(ctx, "Prices", func(*beam.Service) []beam.Handler {
//		prices := map[string]int{"apple": 3}
//		return []beam.Handler{beam.OnCall(func(ctx context.Context, q Price) (int, error) { return prices[q.SKU], nil })}
//	})
//
// [Node.Supervise] restarts the server after a crash, and [Node.Shutdown] finishes its work before
// the program exits. [Node.HandleFunc] serves a function for :erpc.call.
//
// Requests and replies are ordinary Go values: etf.FromGo says which is which term. A struct is sent
// as a map, so write a keyword list as etf.L(etf.T(etf.Atom("limit"), 5)). What is
// below, processes, monitors, functions for erpc, links, is in package node, whose Node is
// part of this one's.
//
// A node reconnects when it calls or sends. A program that only receives, such as a PubSub
// subscriber, names its peers in Options.KeepConnected. If their names change, as those of pods do,
// let them discover the Go node instead, and pick one from Nodes.
//
// The node is in Node.list() of its peers, so libraries such as Horde and Quantum send it work that it
// cannot run. Options.Hidden avoids that, but a hidden node has no PubSub and no global names.
//
// Packages beam, node and epmd are Fjord's library. They link nothing of the media server.
package beam

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/fjord-media/fjord/epmd"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/global"
	"github.com/fjord-media/fjord/node/pg"
	"github.com/fjord-media/fjord/node/pubsub"
)

// Options of Start. Start fills in more than node.Start does: without a host, Name gets that
// of this machine; LongNames follows from the name; Cookie "" is that of ~/.erlang.cookie, as
// for erl, which is made when there is none; EPMDPort is that of ERL_EPMD_PORT. Without a
// Logger, warnings and errors go to slog.Default(); slog.DiscardHandler silences them.
type Options = node.Options

// Node is a running node with all that others expect of one: a visible node has a global
// name server.
//
// It also has the methods of the embedded type, among them [node.Node.WaitFor], which waits for
// other nodes, [node.Node.KeepConnected], [node.Node.Nodes], and [node.Node.Failed], which reports
// that the node has stopped by itself.
type Node struct {
	*node.Node
	*nodeState
}

// nodeState is behind a pointer, because Handle has a value receiver.
type nodeState struct {
	log      *slog.Logger
	warnings warnings
	global   *global.Server // nil: hidden

	mu       sync.Mutex
	scope    *pg.Scope // of Phoenix.PubSub; nil: not needed yet
	pubsubs  map[string]*pubsub.PubSub
	services map[*Service]uint64 // running ones, with their position in the start order
	started  uint64
	stopped  bool

	flushed      chan struct{} // closed when Stop has sent what was queued
	shuttingDown atomic.Bool   // Shutdown has begun
}

// Start makes a node, which runs until Stop. ctx bounds the start only. Errors are those of
// node.Start.
func Start(ctx context.Context, opts Options) (*Node, error) {
	opts, err := complete(opts)
	if err != nil {
		return nil, fmt.Errorf("start node: %w", err)
	}
	if opts.Logger == nil {
		opts.Logger = defaultLogger()
	}
	n := &Node{nodeState: &nodeState{
		log: opts.Logger, pubsubs: map[string]*pubsub.PubSub{}, services: map[*Service]uint64{},
		flushed: make(chan struct{}),
	}}
	peers := opts.KeepConnected
	opts.KeepConnected = nil // the global name server must run before the first connection
	if n.Node, err = node.Start(ctx, opts); err != nil {
		return nil, err
	}
	if !n.Hidden() {
		if n.global, err = global.Start(n.Node, global.Options{Logger: opts.Logger}); err != nil {
			return nil, errors.Join(err, n.Node.Stop(ctx))
		}
	}
	run.OnFailure(run.GroupOf(n.Node).Context(), func(error) {
		_ = n.Stop(context.Background()) // ends the services and subscriptions; Failed has the cause
	})
	if err := n.KeepConnected(peers...); err != nil {
		return nil, errors.Join(fmt.Errorf("start node %s: %w", n.Name(), err), n.Stop(ctx))
	}
	return n, nil
}

// complete fills in what erl would.
func complete(opts Options) (Options, error) {
	if opts.NameFrom == "" && opts.Name != "" && !strings.Contains(opts.Name, "@") {
		host, err := os.Hostname()
		if err != nil {
			return opts, err
		}
		if !opts.LongNames {
			host, _, _ = strings.Cut(host, ".")
		}
		opts.Name += "@" + host
	}
	if _, host, _ := strings.Cut("@"+opts.Name, "@"); strings.ContainsAny(host, ".:") {
		opts.LongNames = true
	}
	cookie, err := chooseCookie(opts.Cookie)
	if err != nil {
		return opts, err
	}
	opts.Cookie = cookie
	if opts.EPMDPort == 0 {
		port, err := epmd.PortFromEnv(os.Getenv)
		if err != nil {
			return opts, err
		}
		opts.EPMDPort = int(port)
	}
	return opts, nil
}

// Global is the global name server, for locks and for names of one's own; nil on a hidden
// node.
func (n *Node) Global() *global.Server { return n.global }

// PubSub is a Phoenix.PubSub of this name, shared with all nodes that have one, such as
// "MyApp.PubSub". It is started when it is asked for first, and ends with the node. It has the
// guarantees and limits of pubsub.Options.Reliable.
func (n *Node) PubSub(name string) (*pubsub.PubSub, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.stopped {
		return nil, node.ErrLeaving
	}
	if p := n.pubsubs[name]; p != nil {
		return p, nil
	}
	if n.scope == nil {
		scope, err := pg.Start(n.Node, pubsub.Scope, pg.WithLogger(n.log))
		if err != nil {
			return nil, err
		}
		n.scope = scope
	}
	p, err := pubsub.Start(n.scope, pubsub.Options{Name: name, Reliable: true, Logger: n.log})
	if err != nil {
		return nil, err
	}
	if n.Hidden() {
		n.log.Warn("a hidden node exchanges no broadcasts with other nodes, because pg ignores it", "pubsub", name)
	}
	n.pubsubs[name] = p
	return p, nil
}

// Apply calls a function of another node, as :erpc.call(peer, module, function, args), and
// stores what it returns in the value that result points to; nil: it is of no interest. An
// Elixir module may be named with or without "Elixir.". Errors are those of node.Node.Call,
// and an *etf.ValueError when the result does not fit.
//
// Apply does not interpret the result: {:error, reason} is a value like any other, and Apply
// only logs a warning if result is nil. Use CallFunction for a function that returns
// {:ok, value} or {:error, reason}.
func (n *Node) Apply(ctx context.Context, peer, module, function string, result any, args ...any) error {
	value, err := n.apply(ctx, peer, module, function, args)
	if err != nil {
		return err
	}
	if result == nil {
		if take(value, nil) != nil {
			n.warnings.warn(n.log, "Apply discarded an error result, use CallFunction to receive it",
				"node", peer, "function", module+"."+function, "result", etf.Abbreviate(value, maxLoggedTerm))
		}
		return nil
	}
	if err := etf.ToGo(value, result); err != nil {
		return fmt.Errorf("result of %s.%s: %w", module, function, err)
	}
	return nil
}

// CallFunction is Apply with the results of Server.Call: it stores the value of {:ok, value},
// stores nothing for :ok, and returns a *ReplyError for :error and for a tuple that begins
// with :error. It stores any other result whole.
func (n *Node) CallFunction(ctx context.Context, peer, module, function string, result any, args ...any) error {
	value, err := n.apply(ctx, peer, module, function, args)
	if err != nil {
		return err
	}
	if err := take(value, result); err != nil {
		return fmt.Errorf("result of %s.%s: %w", module, function, err)
	}
	return nil
}

func (n *Node) apply(ctx context.Context, peer, module, function string, args []any) (etf.Term, error) {
	terms, err := etf.Marshal(args)
	if err != nil {
		return nil, fmt.Errorf("arguments of %s.%s: %w", module, function, err)
	}
	return node.ApplyRaw(ctx, n.Node, peer, string(etf.Module(module)), function, terms)
}
