package node

import (
	"context"

	"github.com/fjord-media/fjord/node/etf"
)

// startServices spawns the processes that every BEAM node has and its peers
// talk to, and lists the few functions of OTP that others may call here.
func (n *Node) startServices() error {
	if err := n.startClient(); err != nil {
		return err
	}
	if err := n.startNetKernel(); err != nil {
		return err
	}
	if err := n.startRex(); err != nil {
		return err
	}
	if err := n.startLogger(); err != nil {
		return err
	}
	n.handleBuiltins()
	return nil
}

// handleBuiltins lists the functions of OTP that tell what everybody may know:
// who we are and whom we know, which others need to complete their mesh.
func (n *Node) handleBuiltins() {
	n.HandleQuick("erlang", "node", 0, func(context.Context, Caller, []etf.Term) (etf.Term, error) {
		return n.ids.node, nil
	})
	n.HandleQuick("erlang", "is_alive", 0, func(context.Context, Caller, []etf.Term) (etf.Term, error) {
		return atomTrue, nil
	})
	n.HandleQuick("erlang", "nodes", 0, func(context.Context, Caller, []etf.Term) (etf.Term, error) {
		return atoms(n.Nodes()), nil
	})
	n.HandleQuick("erlang", "nodes", 1, func(_ context.Context, _ Caller, args []etf.Term) (etf.Term, error) {
		return n.nodesOf(args[0])
	})
	n.HandleQuick("erlang", "whereis", 1, func(_ context.Context, _ Caller, args []etf.Term) (etf.Term, error) {
		return n.whereis(args[0])
	})
	n.HandleQuick("code", "ensure_loaded", 1, n.functions.ensureLoaded)
	// Tools that list the applications of all nodes fail as a whole if one node raises.
	noApplications := func(context.Context, Caller, []etf.Term) (etf.Term, error) { return etf.List{}, nil }
	for _, module := range []string{"application", "application_controller"} {
		n.HandleQuick(module, "which_applications", 0, noApplications)
		n.HandleQuick(module, "which_applications", 1, noApplications)
	}
}

// whereis is erlang:whereis(Name): how an operator finds the pid to look at.
func (n *Node) whereis(name etf.Term) (etf.Term, error) {
	atom, ok := name.(etf.Atom)
	if !ok {
		return nil, Error(atomBadarg)
	}
	if p := n.procs.named(atom); p != nil {
		return p.Pid(), nil
	}
	return etf.Undefined, nil
}

// nodesOf is erlang:nodes(Kind) for the kinds that an atom names.
func (n *Node) nodesOf(kind etf.Term) (etf.Term, error) {
	switch kind {
	case etf.Term(etf.Atom("visible")):
		return atoms(n.Nodes()), nil
	case etf.Term(etf.Atom("hidden")):
		return atoms(n.HiddenNodes()), nil
	case etf.Term(etf.Atom("connected")):
		return atoms(n.ConnectedNodes()), nil
	case etf.Term(etf.Atom("this")):
		return etf.List{n.ids.node}, nil
	case etf.Term(etf.Atom("members")):
		if n.opts.Mesh {
			return atoms(n.Members()), nil
		}
	}
	return nil, Error(atomBadarg)
}

func atoms(names []string) etf.List {
	list := make(etf.List, 0, len(names))
	for _, name := range names {
		list = append(list, etf.Atom(name))
	}
	return list
}

// startNetKernel spawns net_kernel, which says to net_adm:ping that the link
// is good.
func (n *Node) startNetKernel() error {
	var p *Process
	_, err := n.Spawn(string(atomNetKernel), Callbacks{
		Essential: true,
		Init:      func(own *Process) { p = own },
		Message: func(m Message) {
			if r, ok := ParseGen(m.Term); ok {
				_ = p.PostReply(r, n.netKernel(r.Request)) // fails only when the caller's link is gone or flooded
				return
			}
			p.Refuse(m.Term)
		},
		Exit: func(etf.Pid, etf.Term) {}, // nobody may end it
	})
	return err
}

func (n *Node) netKernel(request etf.Term) etf.Term {
	if t, ok := request.(etf.Tuple); ok && len(t) == 2 && t[0] == etf.Term(atomIsAuth) {
		return atomYes
	}
	if request == etf.Term(etf.Atom("longnames")) {
		return etf.Bool(n.opts.LongNames)
	}
	return etf.Tuple{atomError, etf.Atom("notsup")}
}

// startClient spawns the process in whose name the node calls others.
func (n *Node) startClient() (err error) {
	n.client, err = n.Spawn("", Callbacks{
		Essential: true,
		Message:   n.clientMessage,
		Exit:      func(etf.Pid, etf.Term) {}, // ignores exit signals
	})
	return err
}

// startRex spawns rex, the server of rpc. Nodes since OTP 23 ask it for features
// and for little else; older ones, libraries and programs in C call through it.
func (n *Node) startRex() error {
	var p *Process
	_, err := n.Spawn(string(atomRex), Callbacks{
		Essential: true,
		Init:      func(own *Process) { p = own },
		Message:   func(m Message) { n.rexMessage(p, m) },
		Exit:      func(etf.Pid, etf.Term) {}, // ignores exit signals
	})
	return err
}

func (n *Node) rexMessage(p *Process, m Message) {
	if r, ok := ParseGen(m.Term); ok {
		n.rexRequest(p, r)
		return
	}
	if p.Refuse(m.Term) {
		return
	}
	t, ok := m.Term.(etf.Tuple)
	if !ok || len(t) != 2 {
		return
	}
	from, ok := t[0].(etf.Pid)
	if !ok {
		return
	}
	if t[1] == etf.Term(etf.Atom("features_request")) {
		// An error means that nobody is there any more to be answered.
		_ = p.Post(from, etf.Tuple{etf.Atom("features_reply"), n.ids.node, etf.List{atomErpc}})
		return
	}
	n.rexPlain(p, from, t[1])
}

// rexPlain serves requests that come as plain messages {Pid, Request}: {call, M, F,
// A, GroupLeader} of programs in C (erl_call, ei_rpc), answered {rex, Result};
// {sbcast, Name, Message} of rpc:sbcast, which waits for an answer without end; and
// {send, Name, Message}, which the named process answers.
func (n *Node) rexPlain(p *Process, from etf.Pid, request etf.Term) {
	t, ok := request.(etf.Tuple)
	if ok && len(t) == 5 && t[0] == etf.Term(atomCall) {
		n.rexRequest(p, GenRequest{From: from, Tag: atomRex, Request: t})
		return
	}
	if !ok || len(t) != 3 {
		return
	}
	name, ok := t[1].(etf.Atom)
	if !ok || n.procs.named(name) == nil {
		// Fails, as below, only when nobody is there any more to be answered.
		_ = p.Post(from, etf.Tuple{atomRex, n.ids.node, etf.Tuple{etf.Atom("nonexisting_name"), t[1]}})
		return
	}
	switch t[0] {
	case etf.Term(etf.Atom("sbcast")):
		_ = p.Post(name, t[2]) // a process of ours: it takes it or has ended
		_ = p.Post(from, etf.Tuple{atomRex, n.ids.node, n.ids.node})
	case etf.Term(etf.Atom("send")):
		_ = p.Post(name, etf.Tuple{from, t[2]})
	}
}

// rexRequest serves {call | block_call | cast | block_cast, M, F, A, GroupLeader}.
func (n *Node) rexRequest(p *Process, r GenRequest) {
	t, ok := r.Request.(etf.Tuple)
	if !ok || len(t) != 5 {
		_ = p.PostReply(r, badrpc(&RemoteError{Class: ClassExit, Reason: atomBadarg})) // fails only without a link
		return
	}
	module, function, args := erpcTarget(etf.List(t[1:4]))
	m := mfa{module, function, len(args)}
	fn := n.functions.find(m)
	l, err := n.route(context.Background(), r.origin(n), false)
	switch {
	case err != nil:
	case fn == nil:
		n.functions.undefined.report(n.log, l, m, false)
		_ = p.PostReply(r, badrpc(undef(module, function, args))) // fails only without a link
	case !n.calls.enter(l):
		_ = p.PostReply(r, etf.Tuple{atomBadrpc, atomSystemLimit}) // fails only without a link
	default:
		n.rexRun(p, r, l, m, fn, args)
	}
}

// origin is the node of the caller; for a cast nobody says, so it counts as ours.
func (r GenRequest) origin(n *Node) etf.Atom {
	if r.Cast {
		return n.ids.node
	}
	return r.From.Node
}

func (n *Node) rexRun(p *Process, r GenRequest, l *link, m mfa, fn *listed, args etf.List) {
	failed := func(err error) { _ = p.PostReply(r, badrpc(remoteError(m, err))) }
	ok := n.group.GoOwned("rex call", failed, func(ctx context.Context) error {
		defer n.calls.leave(l)
		value, err := n.invoke(ctx, m, fn.run, Caller{Node: string(r.From.Node), Pid: r.From}, args)
		if err != nil {
			value = badrpc(remoteError(m, err))
		}
		if err := p.Reply(ctx, r, value); err != nil {
			n.logUnencodable(m, fn, value)
			_ = p.PostReply(r, etf.Tuple{atomBadrpc, etf.Atom("unencodable")}) // fails only without a link
		}
		return nil
	})
	if !ok {
		n.calls.leave(l)
	}
}

// badrpc is what rpc:call returns for a function that did not return. A thrown
// value is the result, as rpc has it.
func badrpc(err *RemoteError) etf.Term {
	switch err.Class {
	case ClassThrow:
		return err.Reason
	case ClassExit:
		return etf.Tuple{atomBadrpc, etf.Tuple{atomExitUpper, err.Reason}}
	}
	return etf.Tuple{atomBadrpc, etf.Tuple{atomExitUpper, etf.Tuple{err.Reason, stackOf(err)}}}
}
