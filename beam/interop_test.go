//go:build interop

package beam

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/pubsub"
)

const shopNode = "shop@localhost"

// shopOrder is %Shop.Order{} of testdata/peer.exs.
type shopOrder struct {
	_          struct{} `etf:"Shop.Order"`
	ID         int
	Note       string           `etf:",nilempty"`
	Count      int              `etf:",nilempty"`
	Status     string           `etf:",atom"`
	Flags      []string         `etf:",atom,nilempty"`
	Due        time.Time        `etf:",date"`
	Opens      time.Time        `etf:",time,precision=0"`
	PaidAt     time.Time        `etf:",precision=0"`
	InsertedAt time.Time        `etf:",naive,precision=3"`
	SeenAt     *time.Time       `etf:",datetime"`
	Tags       []string         `etf:",mapset,atom,nilempty"`
	IDs        map[int]struct{} `etf:"ids,mapset,nilempty"`
	Meta       etf.Term
}

// shop is a Go node without a Logger, and the Elixir node that it stays connected to.
type shop struct {
	*Node
	log      *logtest.Book // slog.Default()
	epmdPort int
	elixir   *testkit.Process
}

func (s *shop) startElixir(t *testing.T) {
	t.Helper()
	s.elixir = testkit.Start(t, testkit.Command{
		Path: "elixir", Env: []string{fmt.Sprintf("ERL_EPMD_PORT=%d", s.epmdPort)},
		Args: []string{
			"--sname", shopNode, "--cookie", "secret",
			"--erl", "-start_epmd false -kernel inet_dist_use_interface {127,0,0,1} +S 1",
			filepath.Join(testkit.Root(t), "beam/testdata/peer.exs"),
		},
	})
	s.elixir.WaitLog(t, time.Minute, "ready")
}

// eval returns what Elixir's inspect prints for an expression, or the module of its exception.
func (s *shop) eval(t *testing.T, code string) (result string) {
	t.Helper()
	must(t, s.Apply(bounded(t), shopNode, "Peer", "eval", &result, code))
	return result
}

func (s *shop) expect(t *testing.T, code, want string) {
	t.Helper()
	if got := s.eval(t, code); got != want {
		t.Errorf("%s = %s, want %s", code, got, want)
	}
}

func (s *shop) serve(t *testing.T, name string, handlers ...Handler) {
	t.Helper()
	_, err := s.Serve(name, handlers...)
	must(t, err)
}

// bounded replaces the default timeout of a call, which a busy machine can exceed.
func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	return ctx
}

func TestElixir(t *testing.T) {
	testkit.NeedTools(t, "elixir")
	s := &shop{log: captureDefaultLog(t), epmdPort: int(mapper.Start(t).Port())}
	var err error
	s.Node, err = Start(t.Context(), Options{
		Name: "go@localhost", Cookie: "secret", EPMDPort: s.epmdPort, EPMD: node.EPMDExternal, KeepConnected: []string{shopNode},
	})
	must(t, err)
	t.Cleanup(func() { must(t, s.Stop(context.Background())) })
	s.startElixir(t)
	wait.For(t, "the Go node connects by itself", func() bool { return slices.Contains(s.Nodes(), shopNode) })

	t.Run("error replies", s.errorReplies)
	t.Run("function results", s.functionResults)
	t.Run("structs return unchanged", s.roundTrip)
	t.Run("missing keys", s.missingKeys)
	t.Run("atom requests", s.atomRequests)
	t.Run("dropped casts and crashes", s.failures)
	t.Run("ended services", s.endedServices)
	t.Run("supervised crashes", s.crashes)
	t.Run("converted results", s.convertedResults)
	t.Run("deployment", s.deployment)
	t.Run("later replies", s.laterReplies)
	t.Run("calls during Shutdown", s.callsDuringShutdown)
	t.Run("random values", s.randomValues)
	t.Run("iodata", s.iodata)
	t.Run("handlers of iodata", s.iodataHandlers)
	t.Run("whole values", s.wholeValues)
	t.Run("global names", s.globalNames)
	t.Run("broadcast of a struct", s.broadcast)
	t.Run("reconnection", s.reconnection) // last, because it replaces the Elixir node
}

func (s *shop) errorReplies(t *testing.T) {
	peer, echo := s.Server(shopNode, "Peer"), etf.Atom("echo")
	for reply, want := range map[string]string{
		"{error, charge, card_declined, #{}}": "{charge,card_declined,#{}}",
		"{error, a, b}":                       "{a,b}",
		"{error, gone}":                       "gone",
		"{error}":                             "error",
		"error":                               "error",
	} {
		term, err := etf.Parse(reply)
		must(t, err)
		for _, into := range []any{nil, new(etf.Term)} {
			var refused *ReplyError
			if err := peer.Call(bounded(t), etf.T(echo, term), into); !errors.As(err, &refused) || etf.String(refused.Reason) != want {
				t.Errorf("reply %s: got %v, want the reason %s", reply, err, want)
			}
		}
	}
	for _, reply := range []etf.Term{etf.T(), etf.T(etf.OK, 1, 2), etf.T("error", 1, 2), etf.L(etf.Error, 1)} {
		must(t, peer.Call(bounded(t), etf.T(echo, reply), nil))
	}
}

func (s *shop) functionResults(t *testing.T) {
	ctx := bounded(t)
	if err := s.CallFunction(ctx, shopNode, "Date", "from_iso8601", nil, "soon"); !errors.Is(err, Reason("invalid_format")) {
		t.Errorf("got %v, want invalid_format", err)
	}
	var day time.Time
	must(t, s.CallFunction(ctx, shopNode, "Date", "from_iso8601", &day, "2026-01-02"))
	var text string
	must(t, s.CallFunction(ctx, shopNode, "Kernel", "inspect", &text, etf.Tagged(day, "date")))
	if text != "~D[2026-01-02]" {
		t.Errorf("the date is %s", text)
	}

	var raw etf.Term
	must(t, s.Apply(ctx, shopNode, "Date", "from_iso8601", &raw, "soon"))
	if got := etf.String(raw); got != "{error,invalid_format}" {
		t.Errorf("Apply stored %s", got)
	}
	must(t, s.Apply(ctx, shopNode, "Date", "from_iso8601", nil, "soon"))
	waitLog(t, s.log, "WARN Apply discarded an error result", "invalid_format")
}

func (s *shop) roundTrip(t *testing.T) {
	received := make(chan shopOrder, 2)
	s.serve(t, "Orders", OnCall(func(_ context.Context, o shopOrder) (shopOrder, error) {
		received <- o
		return o, nil
	}))
	for _, order := range []string{"Shop.Order.full()", "%Shop.Order{id: 1}"} {
		s.expect(t, fmt.Sprintf(`order = %s
			{:ok, back} = GenServer.call({Orders, :go@localhost}, order, :infinity)
			back === order || back`, order), "true")
	}
	full, empty := wait.Receive(t, "the full order", received), wait.Receive(t, "the empty order", received)
	if full.Status != "paid" || !slices.Equal(full.Tags, []string{"a", "b"}) || len(full.IDs) != 40 ||
		full.Opens.Format(time.TimeOnly) != "08:30:00" || !full.PaidAt.Equal(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)) {
		t.Errorf("the full order is %+v", full)
	}
	if empty.ID != 1 || empty.Note != "" || empty.Count != 0 || !empty.Due.IsZero() {
		t.Errorf("the empty order is %+v", empty)
	}
}

// missingKeys checks what the documentation says about a Go struct with fewer fields.
func (s *shop) missingKeys(t *testing.T) {
	s.serve(t, "Short", OnCallAtom("get", func(context.Context) (order, error) { return order{Count: 3}, nil }))
	const get = "{:ok, order} = GenServer.call({Short, :go@localhost}, :get, :infinity); "
	s.expect(t, get+"order.count", "3")
	s.expect(t, get+"order.note", "KeyError")
}

func (s *shop) atomRequests(t *testing.T) {
	count := 0
	s.serve(t, "Counter",
		OnCall(func(_ context.Context, text string) (string, error) { return "other " + text, nil }),
		OnCallAtom("list", func(context.Context) ([]string, error) { return []string{"a"}, nil }),
		OnCallAtom(":count", func(context.Context) (int, error) { return count, nil }),
		OnCastAtom("add", func(context.Context) error { count++; return nil }),
		OnInfoAtom("tick", func(context.Context) error { count += 10; return nil }),
	)
	s.expect(t, `to = {Counter, :go@localhost}
		GenServer.cast(to, :add)
		GenServer.cast(to, :tick)
		send(to, :tick)
		for request <- [:list, :count, :size, "list"], do: GenServer.call(to, request, :infinity)`,
		`[ok: ["a"], ok: 11, ok: "other size", ok: "other list"]`)
}

func (s *shop) failures(t *testing.T) {
	handlers := []Handler{
		OnCast(func(context.Context, price) error { return nil }),
		OnCastAtom("panic", func(context.Context) error { panic("out of stock") }),
		OnCastAtom("fail", func(context.Context) error { return errors.New("disk full") }),
	}
	s.serve(t, "First", handlers...)
	s.serve(t, "Second", handlers...)
	s.eval(t, `GenServer.cast({First, :go@localhost}, {:price, 3.5})
		send({First, :go@localhost}, :surprise)
		GenServer.cast({First, :go@localhost}, :panic)
		GenServer.cast({Second, :go@localhost}, :fail)`)
	waitLog(t, s.log, "WARN service dropped a cast", "sku: float 3.5, want string")
	waitLog(t, s.log, "WARN service dropped a message", "surprise")
	waitLog(t, s.log, "ERROR service panicked", "out of stock")
	waitLog(t, s.log, "ERROR service crashed", "disk full")
}

func (s *shop) endedServices(t *testing.T) {
	service, err := s.Serve("Brief", OnTerminate(func(etf.Term) { panic("in terminate") }))
	must(t, err)
	s.expect(t, "GenServer.stop({Brief, :go@localhost})", ":ok")
	waitLog(t, s.log, "ERROR", "in terminate")
	wait.For(t, "the node drops the service", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		_, kept := s.services[service]
		return !kept
	})
	s.serve(t, "Brief") // the name is free
}

func (s *shop) globalNames(t *testing.T) {
	must(t, s.Global().Sync(bounded(t)))
	request := etf.T(etf.Atom("echo"), 7)
	for _, name := range []string{"Shop.Leader", "Elixir.Shop.Leader", " Shop.Leader\n"} {
		var got int
		if err := s.GlobalServerNamed(name).Call(bounded(t), request, &got); err != nil || got != 7 {
			t.Errorf("%q: got %d, %v", name, got, err)
		}
	}
	err := s.GlobalServer("Shop.Leader").Call(bounded(t), request, nil)
	if !errors.Is(err, node.ErrNoProc) || !strings.Contains(err.Error(), "use GlobalServerNamed") {
		t.Errorf("the name as a binary: %v", err)
	}
}

// subscribeToTicks returns the PubSub, and the creation of the Elixir node that broadcast last.
func (s *shop) subscribeToTicks(t *testing.T) (*pubsub.PubSub, *atomic.Int64) {
	t.Helper()
	ps, err := s.PubSub("Shop.PubSub")
	must(t, err)
	var creation atomic.Int64
	sub, err := ps.Subscribe("ticks", func(m pubsub.Message) {
		n, _ := etf.AsInt(m.Term)
		creation.Store(n)
	})
	must(t, err)
	t.Cleanup(sub.Cancel)
	wait.For(t, "a broadcast from Elixir", func() bool { return creation.Load() != 0 })
	return ps, &creation
}

func (s *shop) broadcast(t *testing.T) {
	ps, _ := s.subscribeToTicks(t)
	var full shopOrder
	must(t, s.Apply(bounded(t), shopNode, "Shop.Order", "full", &full))
	// Broadcasts reach Elixir once this node has learned of its worker, so the test repeats them.
	wait.For(t, "Elixir receives the struct", func() bool {
		must(t, ps.Broadcast("orders", etf.T(etf.Atom("created"), &full)))
		return s.eval(t, "{:created, Shop.Order.full()} in GenServer.call(Peer, :seen, :infinity)") == "true"
	})
}

func (s *shop) reconnection(t *testing.T) {
	_, creation := s.subscribeToTicks(t)
	before, absent := creation.Load(), len(s.log.Containing("reason=not_registered"))
	s.elixir.Kill(t)
	waitLog(t, s.log, "WARN lost the connection", shopNode)
	wait.For(t, "EPMD releases the name", func() bool { return len(s.log.Containing("reason=not_registered")) > absent })
	s.startElixir(t)
	wait.For(t, "a broadcast from the restarted node", func() bool { return creation.Load() != before })
}
