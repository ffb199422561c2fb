package gateway

import (
	"context"
	"sync"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// fakeNode has registered processes, and no network.
type fakeNode struct {
	mu      sync.Mutex
	procs   map[string]*fakeProcess
	spawned int
}

func newFakeNode() *fakeNode { return &fakeNode{procs: map[string]*fakeProcess{}} }

// genCall is a gen_server call of another node.
func (n *fakeNode) genCall(ctx context.Context, name string, request etf.Term) (etf.Term, error) {
	n.mu.Lock()
	p := n.procs[name]
	n.mu.Unlock()
	if p == nil {
		return nil, node.ErrNoProc
	}
	return p.call(ctx, "peer@h", request)
}

func (n *fakeNode) Spawn(name string, init func(Process), cb node.Callbacks) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.procs[name] != nil {
		return node.ErrNameTaken
	}
	n.spawned++
	p := &fakeProcess{
		node: n, name: name, cb: cb, ended: make(chan struct{}),
		pid: etf.Pid{Node: "f1@h", ID: uint32(n.spawned), Creation: 1}, waiting: map[int64]chan etf.Term{},
	}
	init(p)
	n.procs[name] = p
	return nil
}

// fakeProcess is a process of a fakeNode.
type fakeProcess struct {
	node  *fakeNode
	name  string
	cb    node.Callbacks
	pid   etf.Pid
	ended chan struct{}

	mu      sync.Mutex
	reason  etf.Term
	next    int64
	waiting map[int64]chan etf.Term
}

func (p *fakeProcess) Pid() etf.Pid { return p.pid }

func (p *fakeProcess) Terminate(reason etf.Term) {
	p.node.mu.Lock()
	delete(p.node.procs, p.name)
	p.node.mu.Unlock()
	p.mu.Lock()
	p.reason = reason
	p.mu.Unlock()
	close(p.ended)
}

func (p *fakeProcess) PostReply(r node.GenRequest, answer etf.Term) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ch := p.waiting[r.Tag.(int64)]; ch != nil {
		ch <- answer
		delete(p.waiting, r.Tag.(int64))
	}
	return nil
}

// call is a gen_server call: the answer, or the reason of the DOWN.
func (p *fakeProcess) call(ctx context.Context, from string, request etf.Term) (etf.Term, error) {
	p.mu.Lock()
	p.next++
	tag, ch := p.next, make(chan etf.Term, 1)
	p.waiting[tag] = ch
	p.mu.Unlock()
	caller := etf.Pid{Node: etf.Atom(from), ID: 1}
	p.cb.Message(node.Message{From: caller, Term: etf.Tuple{etf.Atom("$gen_call"), etf.Tuple{caller, tag}, request}})
	select {
	case a := <-ch:
		return a, nil
	case <-p.ended:
		return nil, &node.RemoteError{Class: node.ClassExit, Reason: p.reason}
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
