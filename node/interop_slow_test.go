//go:build interop

package node

import (
	"context"
	"testing"
	"time"

	"github.com/fjord-media/fjord/node/etf"
)

// TestSlowProcess: a real node sends 100,000 messages of 1 KB as fast as it can to a process
// that reads late and slowly. None is lost and their order stays. What other processes of
// that node send over the same link is there at once, as between BEAM nodes.
//
//fjord:soak load
func TestSlowProcess(t *testing.T) {
	eachBEAM(t, nil, func(t *testing.T, w *world) {
		const count = 100_000
		slow, other := mailbox(t, w.n, "slow"), mailbox(t, w.n, "other")
		w.connect(t)
		w.ask(t, `Pad = binary:copy(<<"x">>, 1024), [{slow, GO} ! {N, Pad} || N <- lists:seq(1, 100000)], {other, GO} ! here, ok.`, "ok")
		begun := time.Now()
		if m := receive[Message](t, other); m.Term != etf.Term(etf.Atom("here")) {
			t.Errorf("the other process got %v", m.Term)
		}
		w.ask(t, `net_adm:ping(GO).`, "pong")
		if took := time.Since(begun); took > 10*time.Second { // it takes some 100 ms
			t.Errorf("the node was held up for %s", took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for i := range count {
			if i%10_000 == 0 {
				time.Sleep(20 * time.Millisecond)
			}
			got, err := slow.Receive(ctx)
			if err != nil {
				t.Fatalf("message %d: %v", i+1, err)
			}
			if n := got.(Message).Term.(etf.Tuple)[0]; n != etf.Term(int64(i+1)) {
				t.Fatalf("message %d is number %v", i+1, n)
			}
		}
	})
}

// TestKillOfALinkedProcess: exit(kill) of a linked process is a message for one that traps
// exits, exit(Pid, kill) is its end.
func TestKillOfALinkedProcess(t *testing.T) {
	eachBEAM(t, nil, func(t *testing.T, w *world) {
		box := mailbox(t, w.n, "trapping")
		w.connect(t)
		w.ask(t, `P = erpc:call(GO, erlang, whereis, [trapping]), spawn(fun() -> link(P), exit(kill) end), ok.`, "ok")
		if e := receive[ExitSignal](t, box); e.Reason != etf.Term(atomKill) || !box.Alive() {
			t.Errorf("got %v, alive: %v", e.Reason, box.Alive())
		}
		w.ask(t, `P = erpc:call(GO, erlang, whereis, [trapping]), R = monitor(process, P), exit(P, kill), receive {'DOWN', R, _, _, Why} -> Why end.`, "killed")
	})
}
