package node

import (
	"context"
	"slices"

	"github.com/fjord-media/fjord/node/etf"
)

// Whatever sends a message, a request, a reply or a result also takes an *etf.Raw from etf.Marshal. A
// receiver gets terms, unless it uses Callbacks.Raw or one of the functions here. Package beam does.

// RawMailbox is Node.Mailbox with Callbacks.Raw.
func RawMailbox(n *Node, name string, size int) (*Mailbox, error) {
	return newMailbox(n, name, size, true)
}

// CallRaw is Call whose reply may be an *etf.Raw, or have one in its envelope.
func (p *Process) CallRaw(ctx context.Context, to, request etf.Term) (etf.Term, error) {
	return p.call(ctx, to, request, true)
}

// ApplyRaw is Node.Call with an encoded list of arguments. Its result may be an *etf.Raw.
func ApplyRaw(ctx context.Context, n *Node, peer, module, function string, args *etf.Raw) (etf.Term, error) {
	return n.apply(ctx, peer, module, function, args, true)
}

// HandleRaw is Node.Handle for a function each of whose arguments may be an *etf.Raw.
func HandleRaw(n *Node, module, function string, arity int, fn Function) {
	n.functions.anyRaw.Store(true)
	n.functions.set(mfa{etf.Atom(module), etf.Atom(function), arity}, &listed{run: fn, raw: true})
}

// takesRaw spares a payload that will be decoded anyway the check that keeping it needs. The answer may
// be out of date on delivery, so each receiver still decodes what it does not take.
func (n *Node) takesRaw(to etf.Term) bool {
	var p *Process
	switch to := to.(type) {
	case etf.Pid:
		p = n.process(to)
	case etf.Atom:
		p = n.procs.named(to)
	case etf.Ref:
		return n.waiters.takesRaw(to)
	case etf.Tuple: // the payload of erpc names the function
		return n.functions.anyRaw.Load()
	}
	return p != nil && p.cb.Raw
}

func keptIf(raw bool, t etf.Term) etf.Term {
	if raw {
		return t
	}
	return etf.Decoded(t)
}

// decodedArgs leaves args as it is, because a caller on this node may own it.
func decodedArgs(args etf.List) etf.List {
	if !slices.ContainsFunc(args, func(arg etf.Term) bool { return etf.RawIn(arg) != nil }) {
		return args
	}

	decoded := make(etf.List, len(args))
	for i, arg := range args {
		decoded[i] = etf.Decoded(arg)
	}
	return decoded
}
