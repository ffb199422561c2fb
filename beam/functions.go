package beam

import (
	"context"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// Handle and HandleQuick have value receivers, because releases have promised them for the type Node itself.

// Handle serves a function for :erpc.call, as [node.Node.Handle] does. Unlike those of a service, its
// calls run concurrently. The result may be any value that etf.FromGo takes. For another one, the
// node logs the cause, and the caller gets the error :unencodable.
func (n Node) Handle(module, function string, arity int, fn func(ctx context.Context, c node.Caller, args []etf.Term) (etf.Term, error)) {
	n.Node.Handle(module, function, arity, n.adapt(module, function, fn))
}

// HandleQuick is [node.Node.HandleQuick] with the results of Handle.
func (n Node) HandleQuick(module, function string, arity int, fn func(ctx context.Context, c node.Caller, args []etf.Term) (etf.Term, error)) {
	n.Node.HandleQuick(module, function, arity, n.adapt(module, function, fn))
}

// adapt converts a function's results, and refuses the calls of other nodes during Shutdown.
func (n *Node) adapt(module, function string, fn node.Function) node.Function {
	if fn == nil {
		return nil
	}

	return func(ctx context.Context, c node.Caller, args []etf.Term) (etf.Term, error) {
		if n.shuttingDown.Load() && c.Node != n.Name() {
			return nil, node.Exit(atomShutdown)
		}

		result, err := fn(ctx, c, args)
		if err != nil {
			return nil, err
		}

		// A term is not copied, and is sent as package node would send it.
		if _, err := etf.EncodedSize(result); err == nil {
			return result, nil
		}

		term, err := etf.FromGo(result)
		if err != nil {
			n.warnings.warn(n.log, "the result of a called function is not a term", "module", module, "function", function, "arity", len(args), "error", err)
			return nil, node.Error(etf.Atom("unencodable"))
		}
		return term, nil
	}
}
