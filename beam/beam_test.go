package beam

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/global"
	"github.com/fjord-media/fjord/node/pubsub"
)

// start starts nodes that share an EPMD, and links them.
func start(t *testing.T, names ...string) []*Node {
	t.Helper()
	port := int(mapper.Start(t).Port())
	var all []*Node
	for _, name := range names {
		n, err := Start(t.Context(), Options{Name: name + "@localhost", Cookie: "secret", EPMDPort: port, EPMD: node.EPMDExternal})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := n.Stop(context.Background()); err != nil {
				t.Error(err)
			}
		})
		all = append(all, n)
		if err := n.WaitFor(t.Context(), all[0].Name()); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

type price struct {
	_   struct{} `etf:"{price}"`
	SKU string
}

type order struct {
	_     struct{} `etf:"Shop.Order"`
	Count int
}

func TestServiceAndServer(t *testing.T) {
	all := start(t, "a", "b")
	later := make(chan *Request, 1)
	ended := make(chan etf.Term, 1)
	heard := make(chan string, 10)
	s, err := all[0].Serve("Shop",
		OnCall(func(_ context.Context, p price) (int, error) {
			if p.SKU == "plum" {
				return 0, Reason("unknown")
			}
			return len(p.SKU), nil
		}),
		OnCall(func(ctx context.Context, o order) (string, error) {
			if o.Count == 0 {
				return "", errors.New("nothing ordered")
			}
			later <- FromContext(ctx)
			return "", ErrLater
		}),
		OnCall(func(ctx context.Context, who etf.Atom) (etf.Term, error) { return FromContext(ctx).From, nil }),
		OnCast(func(_ context.Context, text string) error {
			heard <- "cast " + text
			if text == "stop" {
				return Reason("told_to")
			}
			return nil
		}),
		OnInfo(func(_ context.Context, n int) error { heard <- "info"; return nil }),
		OnTerminate(func(reason etf.Term) { ended <- reason }),
	)
	if err != nil {
		t.Fatal(err)
	}
	ctx := t.Context()
	if err := all[0].Global().Register(ctx, []byte("shop"), s.Pid(), global.RandomExit); err != nil {
		t.Fatal(err)
	}
	if err := all[1].Global().Sync(ctx); err != nil {
		t.Fatal(err)
	}
	all[0].Handle("Elixir.Registry", "whereis_name", 1, func(context.Context, node.Caller, []etf.Term) (etf.Term, error) { return s.Pid(), nil })
	shop := all[1].Server("a@localhost", "Shop")
	for name, x := range map[string]*Server{
		"by name": shop, "by pid": all[1].ServerAt(s.Pid()), "global": all[1].GlobalServer("shop"), "via": all[1].ViaServer("a@localhost", "Registry", "x"),
		"here": all[0].Server("a@localhost", "Elixir.Shop"),
	} {
		var n int
		if err := x.Call(ctx, price{SKU: "apple"}, &n); err != nil || n != 5 {
			t.Errorf("%s: %d, %v", name, n, err)
		}
	}
	if err := shop.Call(ctx, price{SKU: "plum"}, nil); !errors.Is(err, Reason("unknown")) || errors.Is(err, Reason("other")) {
		t.Error(err)
	}
	if err := shop.Call(ctx, order{}, nil); err == nil || !strings.Contains(err.Error(), "nothing ordered") {
		t.Error(err)
	}
	if err := shop.Call(ctx, etf.T(etf.Atom("price"), 3), nil); err == nil || !strings.Contains(err.Error(), "sku: integer 3, want string") {
		t.Errorf("a request that does not fit: %v", err)
	}
	var wrong []int
	var misfit *etf.ValueError
	if err := shop.Call(ctx, price{SKU: "apple"}, &wrong); !errors.As(err, &misfit) {
		t.Error(err)
	}
	go func() { _ = (<-later).Reply("in time") }()
	var text string
	if err := shop.Call(ctx, order{Count: 1}, &text); err != nil || text != "in time" {
		t.Errorf("%q, %v", text, err)
	}
	// A call that a service makes is in its name.
	asks, err := all[1].Serve("", OnCall(func(ctx context.Context, _ etf.Atom) (etf.Term, error) {
		var who etf.Term
		return &who, shop.Call(ctx, etf.Atom("who"), &who)
	}))
	if err != nil {
		t.Fatal(err)
	}
	var who etf.Pid
	if err := all[1].ServerAt(asks.Pid()).Call(ctx, etf.Atom("ask"), &who); err != nil || who != asks.Pid() {
		t.Errorf("asked by %v, %v", who, err)
	}
	if err := errors.Join(shop.Send(ctx, 1), shop.Cast(ctx, "stop")); err != nil {
		t.Fatal(err)
	}
	if a, b, reason := <-heard, <-heard, <-ended; a != "info" || b != "cast stop" || reason != etf.Term(etf.Atom("told_to")) {
		t.Errorf("%s, %s, ended with %v", a, b, reason)
	}
	// OnTerminate runs before the process ends.
	wait.For(t, "the name is free", func() bool { return all[0].Whereis("Elixir.Shop") == nil })
	if err := shop.Call(ctx, price{}, nil); !errors.Is(err, node.ErrNoProc) {
		t.Errorf("a call of a service that has ended: %v", err)
	}
}

// TestPanicIsLogged: a handler's panic is in the log that the node was given.
func TestPanicIsLogged(t *testing.T) {
	var text bytes.Buffer
	n, err := Start(t.Context(), Options{Name: "a@localhost", Cookie: "secret", EPMDPort: int(mapper.Start(t).Port()), EPMD: node.EPMDExternal,
		Logger: slog.New(slog.NewTextHandler(&text, nil))})
	if err != nil {
		t.Fatal(err)
	}
	s, err := n.Serve("Shop", OnCast(func(context.Context, string) error { panic("no prices") }))
	if err != nil {
		t.Fatal(err)
	}
	if err := n.ServerAt(s.Pid()).Cast(t.Context(), "ask"); err != nil {
		t.Error(err)
	}
	for deadline := time.Now().Add(wait.Timeout); s.Process().Alive() && time.Now().Before(deadline); time.Sleep(time.Millisecond) {
	}
	if err := n.Stop(context.Background()); err != nil { // nobody writes after it
		t.Error(err)
	}
	if got := text.String(); !strings.Contains(got, `panic="no prices"`) || !strings.Contains(got, "service=Shop") {
		t.Errorf("the log has only %s", got)
	}
}

func TestServiceEndsLikeAGenServer(t *testing.T) {
	n := start(t, "a")[0]
	watcher, err := n.Mailbox("", 0)
	if err != nil {
		t.Fatal(err)
	}
	for want, end := range map[string]func(s *Service){
		`{go_panic,<<"told to">>}`: func(s *Service) { _ = n.ServerAt(s.Pid()).Cast(t.Context(), "panic") },
		`shutdown`:                 func(s *Service) { s.Stop(etf.Atom("shutdown")) },
		`killed`:                   func(s *Service) { _ = watcher.ExitProcess(t.Context(), s.Pid(), etf.Atom("kill")) },
		`gone`: func(s *Service) {
			other, _ := n.Spawn("", node.Callbacks{})
			_ = s.Process().Link(t.Context(), other.Pid())
			other.Terminate(etf.Atom("gone"))
		},
	} {
		s, err := n.Serve("", OnCast(func(_ context.Context, text string) error { panic("told to") }))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := watcher.Monitor(t.Context(), s.Pid()); err != nil {
			t.Fatal(err)
		}
		end(s)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		item, err := watcher.Receive(ctx)
		cancel()
		if down, ok := item.(node.DownSignal); !ok || etf.String(down.Reason) != want {
			t.Errorf("told %v, %v, want %s", item, err, want)
		}
	}
}

func TestPubSub(t *testing.T) {
	all := start(t, "a", "b")
	heard := make(chan etf.Term, 1)
	a, err := all[0].PubSub("My.PubSub")
	if err != nil {
		t.Fatal(err)
	}
	if again, err := all[0].PubSub("My.PubSub"); err != nil || again != a {
		t.Error("another PubSub of the same name", err)
	}
	if _, err := a.Subscribe("x", func(m pubsub.Message) {
		select {
		case heard <- m.Term:
		default:
		}
	}); err != nil {
		t.Fatal(err)
	}
	b, err := all[1].PubSub("My.PubSub")
	if err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(wait.Timeout); len(heard) == 0 && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		_ = b.Broadcast("x", "hello") // until the nodes know each other
	}
	if len(heard) == 0 {
		t.Error("nothing is heard")
	}
}

// The cookie is the one that erl would take.
func TestCookieOfTheUser(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	t.Setenv("XDG_CONFIG_HOME", filepath.Join(home, "config"))
	path := filepath.Join(home, ".erlang.cookie")
	made, err := userCookie()
	if err != nil || len(made) != 20 || strings.Trim(made, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "" {
		t.Fatalf("made %q, %v", made, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm()&0o077 != 0 {
		t.Errorf("%v, %v", info, err)
	}
	if again, err := userCookie(); err != nil || again != made {
		t.Errorf("%q, then %q, %v", made, again, err)
	}
	for text, want := range map[string]string{"secret": "secret", "\xef\xbb\xbfsecret\r\nmore\r\n": "secret", " secret \n": " secret ", "secret\r \n": "secret", "\n": ""} {
		if err := errors.Join(os.Remove(path), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
		if got, err := userCookie(); got != want || (err == nil) != (want != "") {
			t.Errorf("%q is read as %q, %v", text, got, err)
		}
	}
}

func TestOptionsAsOfErl(t *testing.T) {
	for name, long := range map[string]bool{"a@localhost": false, "a@10.0.0.1": true, "a@db.example.com": true, "a@fdaa::1": true} {
		if o, err := complete(Options{Name: name, Cookie: "x"}); err != nil || o.LongNames != long || o.Name != name {
			t.Errorf("%s: %+v, %v", name, o, err)
		}
	}
	if o, err := complete(Options{Name: "a", Cookie: "x"}); err != nil || !strings.HasPrefix(o.Name, "a@") || len(o.Name) < 3 {
		t.Errorf("%s, %v", o.Name, err)
	}
}
