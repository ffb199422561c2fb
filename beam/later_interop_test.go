//go:build interop

package beam

import (
	"context"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// replyLater is the body of a handler that gives its result to Request.Reply.
func replyLater[A any](ctx context.Context, t *testing.T, result any) (none A, _ error) {
	request := FromContext(ctx)
	go func() {
		if err := request.Reply(result); err != nil {
			t.Errorf("a later reply: %v", err)
		}
	}()
	return none, ErrLater
}

// laterReplies have the form of immediate ones.
func (s *shop) laterReplies(t *testing.T) {
	s.serve(t, "Later",
		OnCall(func(ctx context.Context, q price) (string, error) { return replyLater[string](ctx, t, q.SKU) }),
		OnCall(func(ctx context.Context, q etf.Term) (etf.Term, error) { return replyLater[etf.Term](ctx, t, q) }),
		OnCallAtom("save", func(ctx context.Context) (etf.Term, error) { return replyLater[etf.Term](ctx, t, etf.OK) }),
		OnCallAtom("count", func(ctx context.Context) (int, error) { return replyLater[int](ctx, t, 3) }),
		OnCallAtom("fail", func(ctx context.Context) (etf.Term, error) { return replyLater[etf.Term](ctx, t, Reason("full")) }),
	)

	for request, want := range map[string]string{
		`{:price, "pear"}`: `{:ok, "pear"}`,
		`:ok`:              `:ok`,
		`7`:                `7`,
		`{:own, 1, 2}`:     `{:own, 1, 2}`,
		`:save`:            `:ok`,
		`:count`:           `{:ok, 3}`,
		`:fail`:            `{:error, :full}`,
	} {
		s.expect(t, "GenServer.call({Later, :go@localhost}, "+request+", :infinity)", want)
	}
}

// callsDuringShutdown exit while a job still runs. The process that made them gets the reply of its earlier call.
func (s *shop) callsDuringShutdown(t *testing.T) {
	n, err := Start(t.Context(), Options{Name: "draining@localhost", Cookie: "secret", EPMDPort: s.epmdPort, EPMD: node.EPMDExternal})
	must(t, err)
	t.Cleanup(func() { must(t, n.Stop(context.Background())) })

	jobs := make(chan *Request, 1)
	_, err = n.Serve("Jobs",
		OnCallAtom("ping", func(context.Context) (etf.Term, error) { return etf.Atom("pong"), nil }),
		OnCallAtom("job", func(ctx context.Context) (int, error) {
			jobs <- FromContext(ctx)
			return 0, ErrLater
		}),
	)
	must(t, err)

	// The job ends only after the refusals, so a call that waited for it would time out.
	refused := make(chan struct{}, 1)
	s.serve(t, "Refusals", OnInfoAtom("seen", func(context.Context) error { refused <- struct{}{}; return nil }))

	var results string
	caller := inBackground(func() error {
		return s.Apply(bounded(t), shopNode, "Peer", "eval", &results, `name = {Jobs, :draining@localhost}
			pid = :erpc.call(:draining@localhost, :erlang, :whereis, [Jobs])
			job = :gen_server.send_request(name, :job)
			ping = fn to -> try do GenServer.call(to, :ping, 20_000) catch :exit, {reason, _} -> reason end end
			by_name = Stream.repeatedly(fn -> ping.(name) end) |> Enum.find(&(&1 != :pong))
			by_pid = ping.(pid)
			{[], [_]} = GenServer.multi_call([:draining@localhost], Jobs, :ping)
			{[], [_]} = GenServer.multi_call([:draining@localhost], Jobs, :ping, 60_000)
			send({Refusals, :go@localhost}, :seen)
			{by_name, by_pid, :gen_server.receive_response(job, :infinity)}`)
	})

	job := wait.Receive(t, "the job", jobs)
	shutdown := inBackground(func() error { return n.Shutdown(bounded(t)) })
	wait.Receive(t, "the refusals", refused)
	must(t, job.Reply(42))

	must(t, wait.Receive(t, "the end of Shutdown", shutdown))
	must(t, wait.Receive(t, "the caller's results", caller))
	if want := "{:shutdown, :shutdown, {:reply, {:ok, 42}}}"; results != want {
		t.Errorf("got %s, want %s", results, want)
	}
}
