//go:build interop

package beam

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

type division struct {
	_    struct{} `etf:"{div}"`
	A, B int
}

func calculator() []Handler {
	used := false
	return []Handler{
		OnCallAtom("use", func(context.Context) (bool, error) { used = true; return used, nil }),
		OnCallAtom("used", func(context.Context) (bool, error) { return used, nil }),
		OnCall(func(_ context.Context, d division) (int, error) { return d.A / d.B, nil }),
		OnCastAtom("fail", func(context.Context) error { return Reason("reset") }),
		OnCastAtom("hang", func(ctx context.Context) error { <-ctx.Done(); return nil }),
	}
}

// crashes ends a supervised service in each way. A monitor sees the reason, and the next call finds fresh state.
func (s *shop) crashes(t *testing.T) {
	supervise(t.Context(), s.Node, "Shop.Calc", calculator)

	for _, c := range []struct{ crash, reason string }{
		{`spawn(fn -> try do GenServer.call(pid, {:div, 6, 0}) catch _, _ -> :ok end end)`, `{:go_panic, "runtime error: integer divide by zero"}`},
		{`GenServer.cast(pid, :fail)`, `:reset`},
		{`spawn(fn -> Process.link(pid); GenServer.call(pid, :used); exit(:linked) end)`, `:linked`},
		{`Process.exit(pid, :signal)`, `:signal`},
		{`Process.exit(pid, :kill)`, `:killed`},
		{`GenServer.cast(pid, :hang); mb = :binary.copy("x", 1_048_576); for _ <- 1..260, do: send(pid, mb)`, `:mailbox_full`},
	} {
		got := s.eval(t, fmt.Sprintf(`Peer.crash({Shop.Calc, :go@localhost}, fn pid -> %s end)`, c.crash))
		elapsed, rest, _ := strings.Cut(strings.TrimPrefix(got, "{"), ", ")
		ms, err := strconv.Atoi(elapsed)
		if err != nil || rest != c.reason+", {:ok, false}}" {
			t.Errorf("%s: got %s, want the reason %s and fresh state", c.crash, got, c.reason)
		}
		if ms > 1000 {
			t.Errorf("%s: the service was back after %d ms", c.crash, ms)
		}
		t.Logf("%s: back after %d ms", c.reason, ms)
	}
}

func (s *shop) convertedResults(t *testing.T) {
	s.Handle("Shop.Totals", "all", 0, returning(etf.L(map[string]int{"a": 1}, struct{ Count int }{2}, time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC))))
	s.expect(t, `:erpc.call(:go@localhost, Shop.Totals, :all, [])`, `[%{"a" => 1}, %{count: 2}, ~U[2026-01-02 03:04:05.000000Z]]`)
}

// deployment shuts a node down under 100 calls a second, to a service and to a function that both pass their context on.
func (s *shop) deployment(t *testing.T) {
	n, err := Start(t.Context(), Options{Name: "old@localhost", Cookie: "secret", EPMDPort: s.epmdPort, EPMD: node.EPMDExternal})
	must(t, err)
	t.Cleanup(func() { must(t, n.Stop(context.Background())) })

	queries := make(chan struct{}, 10_000)
	query := func(ctx context.Context) (etf.Term, error) {
		queries <- struct{}{}
		select {
		case <-time.After(30 * time.Millisecond): // so calls wait in the mailbox
			return etf.OK, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	_, err = n.Serve("Shop.Query", OnCallAtom("query", query))
	must(t, err)
	n.Handle("Shop.Query", "query", 0, func(ctx context.Context, _ node.Caller, _ []etf.Term) (etf.Term, error) { return query(ctx) })

	var results string
	traffic := inBackground(func() error {
		return s.Apply(bounded(t), shopNode, "Peer", "eval", &results, `Peer.call_until_down(:old@localhost)`)
	})
	for range 50 {
		wait.Receive(t, "a query", queries)
	}
	must(t, n.Shutdown(bounded(t)))

	must(t, wait.Receive(t, "the callers' results", traffic))
	if want := fmt.Sprintf("{%d, []}", 50+len(queries)); results != want {
		t.Errorf("successful calls, and results that are neither that nor an exit: %s, want %s", results, want)
	}
}
