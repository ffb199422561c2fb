package beam

import (
	"context"
	"errors"
	"log"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// setDefaultLog replaces slog.Default() until the test ends.
func setDefaultLog(t *testing.T, h slog.Handler) {
	previous, writer, flags := slog.Default(), log.Writer(), log.Flags()
	slog.SetDefault(slog.New(h))
	t.Cleanup(func() {
		slog.SetDefault(previous)
		log.SetOutput(writer) // SetDefault redirected package log, and does not undo that
		log.SetFlags(flags)
	})
}

func captureDefaultLog(t *testing.T) *logtest.Book {
	book := &logtest.Book{}
	setDefaultLog(t, book)
	return book
}

// waitLog waits for a line that contains both texts.
func waitLog(t *testing.T, book *logtest.Book, message, detail string) {
	t.Helper()
	if _, ok := wait.Poll(func() bool {
		return slices.ContainsFunc(book.Containing(message), func(line string) bool { return strings.Contains(line, detail) })
	}); !ok {
		t.Fatalf("no line has %q and %q in %q", message, detail, book.All())
	}
}

func TestEndedServicesAreCollected(t *testing.T) {
	book := captureDefaultLog(t)
	n := start(t, "a")[0]
	cast := func(text string) func(*Service) {
		return func(s *Service) { must(t, n.ServerAt(s.Pid()).Cast(t.Context(), etf.Atom(text))) }
	}
	for name, end := range map[string]func(*Service){
		"Stop": func(s *Service) { s.Stop(etf.Atom("normal")) },
		"kill": func(s *Service) { must(t, n.Client().ExitProcess(t.Context(), s.Pid(), etf.Atom("kill"))) },
		"fail": cast("fail"), "panic": cast("panic"), "shutdown": cast("shutdown"),
	} {
		contexts := make(chan (<-chan struct{}), 1)
		s, err := n.Serve("",
			OnCallAtom("context", func(ctx context.Context) (bool, error) { contexts <- ctx.Done(); return true, nil }),
			OnCastAtom("fail", func(context.Context) error { return Reason("broken") }),
			OnCastAtom("shutdown", func(context.Context) error { return Reason(etf.T(etf.Atom("shutdown"), 1)) }),
			OnCastAtom("panic", func(context.Context) error { panic("broken") }))
		must(t, err)
		must(t, n.ServerAt(s.Pid()).Call(t.Context(), etf.Atom("context"), nil))
		service, mailbox := weak.Make(s), weak.Make(s.box)
		end(s)
		wait.Receive(t, name+" cancels the context of the handlers", <-contexts)
		wait.For(t, name+" frees the service", func() bool {
			runtime.GC()
			return service.Value() == nil && mailbox.Value() == nil
		})
	}
	if lines := book.All(); len(lines) != 2 || len(book.Containing("service crashed reason=broken")) != 1 || len(book.Containing("service panicked")) != 1 {
		t.Errorf("want one line for the error and one for the panic, got %q", lines)
	}
}

func TestStopEndsServicesInStartOrder(t *testing.T) {
	n := start(t, "a")[0]
	var ended []int
	for i := range 20 {
		_, err := n.Serve("", OnTerminate(func(etf.Term) { ended = append(ended, i) }))
		must(t, err)
	}
	must(t, n.Stop(t.Context()))
	if len(ended) != 20 || !slices.IsSorted(ended) {
		t.Errorf("the services ended in the order %v", ended)
	}
}

func TestDefaultLoggerPassesWarningsAndErrors(t *testing.T) {
	logger := defaultLogger().With("service", "Shop").WithGroup("cast")
	var text logtest.Buffer
	setDefaultLog(t, slog.NewTextHandler(&text, nil))
	logger.Info("routine")
	logger.Warn("dropped", "field", "sku")
	if got := text.String(); strings.Contains(got, "routine") || !strings.Contains(got, "msg=dropped service=Shop cast.field=sku") {
		t.Errorf("the log has %s", got)
	}
}

func TestWarningsAreRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w warnings
		book := &logtest.Book{}
		for range warningsPerSecond + 5 {
			w.warn(slog.New(book), "dropped")
		}
		time.Sleep(time.Second)
		w.warn(slog.New(book), "dropped")
		if lines := book.All(); len(lines) != warningsPerSecond+1 || lines[warningsPerSecond] != "WARN dropped suppressed=5" {
			t.Errorf("the log has %q", lines)
		}
	})
}

func TestStartRejectsInvalidPeer(t *testing.T) {
	opts := Options{Name: "a@localhost", Cookie: "secret", EPMDPort: int(mapper.Start(t).Port()), EPMD: node.EPMDExternal, KeepConnected: []string{"shop"}}
	if _, err := Start(t.Context(), opts); !errors.Is(err, node.ErrBadName) || !strings.Contains(err.Error(), `"shop"`) {
		t.Errorf("got %v, want ErrBadName", err)
	}
}

func TestHiddenNodeExplainsMissingGlobalNames(t *testing.T) {
	n, err := Start(t.Context(), Options{Name: "a@localhost", Cookie: "secret", EPMDPort: int(mapper.Start(t).Port()), EPMD: node.EPMDExternal, Hidden: true})
	must(t, err)
	if err := n.GlobalServerNamed("leader").Cast(t.Context(), 1); !errors.Is(err, node.ErrNoProc) || !strings.Contains(err.Error(), "hidden node") {
		t.Errorf("got %v", err)
	}
	must(t, n.Stop(t.Context()))
}
