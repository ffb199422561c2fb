//go:build interop

package node

import (
	"context"
	"testing"

	"github.com/fjord-media/fjord/node/etf"
)

// TestDeepCalls: whoever calls with a term that is nested deeper than a message may be is
// told so, and does not wait for the time-out.
//
//fjord:soak a rare setup, with its own BEAM nodes
func TestDeepCalls(t *testing.T) {
	eachBEAM(t, nil, func(t *testing.T, w *world) {
		w.n.Handle("echo", "echo", 1, func(_ context.Context, _ Caller, args []etf.Term) (etf.Term, error) { return args[0], nil })
		mailbox(t, w.n, "server")
		w.connect(t)
		const deep = `Deep = lists:foldl(fun(_, T) -> [T] end, [], lists:seq(1, 20000)), `
		w.ask(t, deep+`try erpc:call(GO, echo, echo, [Deep], 20000) catch exit:{signal, {{erpc, Why}, _}} -> Why end.`, "badarg")
		w.ask(t, deep+`try gen_server:call({server, GO}, Deep, 20000) catch exit:{{system_limit, _}, _} -> refused end.`, "refused")
	})
}
