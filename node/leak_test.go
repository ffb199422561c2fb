package node

import (
	"context"
	"errors"
	"os"
	"runtime"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/race"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node/dist"
	"github.com/fjord-media/fjord/node/etf"
)

// TestCyclesLeaveNothing connects and disconnects many times: goroutines, file
// descriptors, memory and tables must be as before.
func TestCyclesLeaveNothing(t *testing.T) {
	for name, cycles := range map[string]int{"plain": race.Size(1000, 200), "TLS": race.Size(200, 40)} {
		t.Run(name, func(t *testing.T) {
			var o *TLSOptions
			if name == "TLS" {
				o = newAuthority(t).issue(t, t.TempDir(), leaf{})
			}
			if testing.Short() {
				cycles /= 10
			}
			leaveNothing(t, cycles, withTLS(o))
		})
	}
}

func leaveNothing(t *testing.T, cycles int, tls func(*Options)) {
	l := newLab(t)
	a, b := l.start(t, "a@localhost", tls), l.start(t, "b@localhost", tls)
	cycle := func() {
		mustConnect(t, a, b.Name())
		up := a.reg.up(b.Name())
		if up == nil {
			t.Fatal("no link")
		}
		up.close(ErrReplaced)
		<-up.gone
		wait.For(t, "gone on the other side", func() bool {
			b.reg.mu.Lock()
			defer b.reg.mu.Unlock()
			return len(b.reg.slots) == 0
		})
	}
	for range 10 {
		cycle()
	}
	goroutines, files, memory := runtime.NumGoroutine(), openFiles(t), heap()
	for range cycles {
		cycle()
	}
	wait.For(t, "goroutines ended", func() bool { return runtime.NumGoroutine() <= goroutines+2 })
	wait.For(t, "files closed", func() bool { return openFiles(t) <= files+2 })
	// A few hundred bytes a cycle would show.
	wait.For(t, "memory freed", func() bool { return heap() <= memory+cycles*256+(1<<20) })
	for _, n := range []*Node{a, b} {
		wait.For(t, n.Name()+" has nothing left", func() bool {
			return linksLeft(n)+pendingLeft(n)+watchedLeft(n)+waiting(n) == 0
		})
	}
}

func linksLeft(n *Node) int {
	n.reg.mu.Lock()
	defer n.reg.mu.Unlock()
	return len(n.reg.slots)
}

func pendingLeft(n *Node) int {
	n.pending.mu.Lock()
	defer n.pending.mu.Unlock()
	return n.pending.list.Len() + len(n.pending.count)
}

func watchedLeft(n *Node) int {
	n.relations.Lock()
	defer n.relations.Unlock()
	return len(n.self.watched)
}

func openFiles(t *testing.T) int {
	t.Helper()
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return 0 // no Linux
	}
	return len(entries)
}

// TestMonitorsAreBounded: a node that monitors and links without end gets an answer for
// what is too much; others are not concerned, and room comes back.
func TestMonitorsAreBounded(t *testing.T) {
	const limit = 10
	l := newLab(t)
	n := l.start(t, "go@localhost", func(o *Options) { o.MaxMonitors = limit })
	n.HandleQuick("m", "f", 0, func(context.Context, Caller, []etf.Term) (etf.Term, error) { return atomTrue, nil })
	r := rawPeer(t, n)
	refs := make([]etf.Ref, limit+2)
	for i := range refs {
		refs[i] = r.ref()
		r.send(t, dist.SigMonitor{From: r.self, To: atomNetKernel, Ref: refs[i]})
	}
	for _, ref := range refs[limit:] {
		if down, ok := r.must(t).(dist.SigMonitorExit); !ok || down.Ref != ref || down.Reason != etf.Term(atomSystemLimit) {
			t.Fatalf("%+v", down)
		}
	}
	r.send(t, dist.SigLink{From: r.self, To: n.Whereis("rex").Pid()})
	if exit, ok := r.must(t).(dist.SigExit); !ok || exit.Reason != etf.Term(atomSystemLimit) {
		t.Errorf("%+v", exit)
	}
	request := spawnErpc("m", "f", etf.List{}, atomMonitor)
	request.ReqID, request.From, request.GroupLeader = r.ref(), r.self, r.self
	request.Args[0] = r.ref()
	r.send(t, request)
	if reply, ok := r.must(t).(dist.SigSpawnReply); !ok || reply.Result != etf.Term(atomSystemLimit) {
		t.Errorf("%+v", reply)
	}
	other := l.start(t, "other@localhost")
	if v, err := other.Call(t.Context(), n.Name(), "m", "f"); err != nil || v != etf.Term(atomTrue) {
		t.Errorf("another node: %v, %v", v, err)
	}
	r.send(t, dist.SigDemonitor{From: r.self, To: atomNetKernel, Ref: refs[0]})
	if got := r.spawn(t, spawnErpc("m", "f", etf.List{}, atomMonitor)); got != "2 down {ref,return,true}" {
		t.Errorf("with room again: %s", got)
	}
}

// TestCallsObeyTheirCallers: a running call is ended by exit signals of the node that
// made it, and by no other's.
func TestCallsObeyTheirCallers(t *testing.T) {
	l := newLab(t)
	n, caller, third := l.start(t, "go@localhost"), l.start(t, "caller@localhost"), l.start(t, "third@localhost")
	running := make(chan struct{})
	n.Handle("m", "wait", 0, func(ctx context.Context, _ Caller, _ []etf.Term) (etf.Term, error) {
		close(running)
		<-ctx.Done()
		return nil, ctx.Err()
	})
	call := caller.SendRequest(t.Context(), n.Name(), "m", "wait")
	<-running
	var job *Process
	n.procs.mu.RLock()
	for _, p := range n.procs.byPid {
		if p.caller != nil {
			job = p
		}
	}
	n.procs.mu.RUnlock()

	m := mailbox(t, third, "")
	for _, reason := range []etf.Term{atomKill, atom("shutdown")} {
		if err := m.ExitProcess(t.Context(), job.Pid(), reason); err != nil {
			t.Fatal(err)
		}
	}
	if err := m.Link(t.Context(), job.Pid()); err != nil {
		t.Fatal(err)
	}
	m.Terminate(atom("crash"))
	again := mailbox(t, third, "")
	if err := again.Link(t.Context(), job.Pid()); err != nil {
		t.Fatal(err)
	}
	if err := third.Ping(t.Context(), n.Name()); err != nil { // comes after the signals
		t.Fatal(err)
	}
	stop(t, third) // the last link ends with noconnection
	wait.For(t, "the third node has gone", func() bool { return linksLeft(n) == 1 })
	if !job.Alive() {
		t.Fatal("the call was ended by another node")
	}
	if err := mailbox(t, caller, "").ExitProcess(t.Context(), job.Pid(), atomKill); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	var remote *RemoteError
	if _, err := call.Response(ctx); !errors.As(err, &remote) {
		t.Errorf("%v", err)
	}
}
