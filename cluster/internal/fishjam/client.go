// Package fishjam implements the RPC protocol between media servers, in three dialects: that of
// Fishjam 0.6.3, of its unreleased main branch, and of Jellyfish 0.5. Fjord nodes use the first
// among themselves, and have some calls of their own.
//
// Client asks other nodes, Serve answers them, and PubSub carries notifications both ways.
// Erlang terms end here: what these take and give are Go values.
package fishjam

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// ErrTerm says that an answer, or a request, is not what the original sends.
var ErrTerm = errors.New("unexpected term")

// Function answers one module:function/arity that other nodes may call.
type Function = func(ctx context.Context, c node.Caller, args []etf.Term) (etf.Term, error)

// Node is the Erlang node that calls go through; *node.Node is one.
type Node interface {
	Name() string
	Nodes() []string
	Call(ctx context.Context, peer, module, function string, args ...etf.Term) (etf.Term, error)
	Multicall(ctx context.Context, peers []string, module, function string, args ...etf.Term) []node.Result
	GenCall(ctx context.Context, peer, name string, request etf.Term) (etf.Term, error)
	Handle(module, function string, arity int, fn Function)
	HandleQuick(module, function string, arity int, fn Function)
}

// Remote is a media server on another node, and how to talk to it.
type Remote struct {
	Node    string
	Dialect Dialect
	Fjord   bool   // it knows Fjord's own calls, too
	Address string // FJ_HOST of a Fjord node
}

// Client calls other media servers. Each call lasts as long as its context allows.
type Client struct{ node Node }

// NewClient makes one.
func NewClient(n Node) Client { return Client{n} }

// Answer is that of one server, where several are asked at once.
type Answer[T any] struct {
	Remote
	Value T
	Err   error
}

// Nodes asks a node for those that it is linked with. Every BEAM node answers.
func (c Client) Nodes(ctx context.Context, name string) ([]string, error) {
	answer, err := c.node.Call(ctx, name, "erlang", "nodes")
	if err != nil {
		return nil, err
	}
	return parseNodes(answer)
}

// Usage asks a server how loaded it is.
func (c Client) Usage(ctx context.Context, of Remote) (Usage, error) {
	answer, err := c.node.Call(ctx, of.Node, of.Dialect.modules().usage, funUsage)
	if err != nil {
		return Usage{}, err
	}
	return parseUsage(answer)
}

// Usages asks several servers at once.
func (c Client) Usages(ctx context.Context, of []Remote) []Answer[Usage] {
	return askAll(ctx, c.node, of, func(r Remote) (Dialect, string) { return r.Dialect, r.Dialect.modules().usage }, funUsage, parseUsage)
}

// Create asks a server for a room. cfg has an id; custom says that a client chose it.
// Errors: room.ErrExists when the id is in use, ErrRefused, those of package node.
func (c Client) Create(ctx context.Context, on Remote, cfg room.Config, custom bool) (room.Created, error) {
	m := on.Dialect.modules()
	config := configTerm(m.product, cfg)
	if custom && on.Fjord {
		config = append(config, etf.MapEntry{Key: keyCustom, Value: etf.Atom("true")})
	}
	var (
		answer etf.Term
		err    error
	)
	if m.registered != "" {
		answer, err = c.node.GenCall(ctx, on.Node, m.registered, createTerm(config))
	} else {
		answer, err = c.node.Call(ctx, on.Node, m.rooms, funCreate, config)
	}
	if err != nil {
		return room.Created{}, err
	}
	return parseCreated(answer)
}

// askAll calls a function of several servers at once, by one multicall for each dialect,
// and reads the answers.
func askAll[T any](ctx context.Context, n Node, servers []Remote, module func(Remote) (Dialect, string), function string, parse func(etf.Term) (T, error)) []Answer[T] {
	var groups [dialects]struct {
		module  string
		servers []Remote
		names   []string
		results []node.Result
	}
	last := -1
	var g run.Parallel
	for _, r := range servers {
		d, name := module(r)
		groups[d].module = name
		groups[d].servers, groups[d].names = append(groups[d].servers, r), append(groups[d].names, r.Node)
		last = max(last, int(d))
	}
	for i := range groups {
		call := func() error {
			groups[i].results = n.Multicall(ctx, groups[i].names, groups[i].module, function)
			return nil
		}
		switch {
		case len(groups[i].names) == 0:
		case i == last: // the usual case needs no goroutines
			_ = call()
		default:
			g.Go(call)
		}
	}
	_ = g.Wait() // never fails: errors are in the results
	answers := make([]Answer[T], 0, len(servers))
	for _, group := range groups {
		for i, res := range group.results {
			answers = append(answers, answerOf(group.servers[i], res, parse))
		}
	}
	return answers
}

func answerOf[T any](from Remote, res node.Result, parse func(etf.Term) (T, error)) Answer[T] {
	a := Answer[T]{Remote: from, Err: res.Err}
	if a.Err == nil {
		a.Value, a.Err = parse(res.Value)
	}
	return a
}
