package beam

import (
	"context"
	"errors"
	"fmt"
	"reflect"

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

// HandleFunc is Handle for a function with Go types, such as
//
//	func(ctx context.Context, sku string, count int) (Item, error)
//
// The arity is the number of its parameters after ctx, which get their values as from etf.ToGo. If one
// does not fit, the caller gets the error {:badarg, text}. The result is returned as it is, and an error of
// Reason as {:error, reason}. Any other error is raised, see node.Function. HandleFunc fails if fn has another form.
func (n *Node) HandleFunc(module, function string, fn any) error {
	f := reflect.ValueOf(fn)
	if f.Kind() != reflect.Func || f.IsNil() || !isServable(f.Type()) {
		return fmt.Errorf("serve %s.%s: %T is no func(context.Context, arguments) (result, error)", module, function, fn)
	}

	call := func(ctx context.Context, _ node.Caller, args []etf.Term) (etf.Term, error) {
		return callTyped(ctx, f, args)
	}
	node.HandleRaw(n.Node, module, function, f.Type().NumIn()-1, n.adapt(module, function, call))
	return nil
}

func isServable(t reflect.Type) bool {
	takesContext := t.NumIn() > 0 && t.In(0) == reflect.TypeFor[context.Context]()
	returnsError := t.NumOut() == 2 && t.Out(1) == reflect.TypeFor[error]()
	return takesContext && returnsError && !t.IsVariadic()
}

func callTyped(ctx context.Context, f reflect.Value, args []etf.Term) (any, error) {
	in := append(make([]reflect.Value, 0, 1+len(args)), reflect.ValueOf(ctx))
	for i, arg := range args {
		value := reflect.New(f.Type().In(i + 1))
		if err := etf.ToGo(arg, value.Interface()); err != nil {
			return nil, node.Error(etf.Tuple{etf.Atom("badarg"), fmt.Appendf(nil, "argument %d: %v", i+1, err)})
		}
		in = append(in, value.Elem())
	}

	out := f.Call(in)
	err, _ := out[1].Interface().(error)
	if known, ok := errors.AsType[*ReplyError](err); ok {
		return errorReply(known), nil
	}
	return out[0].Interface(), err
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

		term, err := etf.Marshal(result)
		if err != nil {
			n.warnings.warn(n.log, "the result of a called function is not a term", "module", module, "function", function, "arity", len(args), "error", err)
			return nil, node.Error(etf.Atom("unencodable"))
		}
		return term, nil
	}
}
