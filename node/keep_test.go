package node

import (
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestKeepConnectedReconnects(t *testing.T) {
	l, book := newLab(t), &logtest.Book{}
	a := l.start(t, "a@localhost", func(o *Options) {
		o.KeepConnected, o.Logger = []string{"a@localhost", " b@localhost\n", "b@localhost"}, slog.New(book)
	})
	for round := 1; round <= 2; round++ {
		wait.For(t, "a logs that b is absent", func() bool { return len(book.Containing("reason=not_registered")) == round })
		b := l.start(t, "b@localhost")
		wait.For(t, "a connects", func() bool {
			return len(book.Containing("INFO connected to node")) == round && slices.Contains(b.Nodes(), a.Name())
		})
		stop(t, b)
		wait.For(t, "a logs the loss", func() bool { return len(book.Containing("WARN lost the connection")) == round })
	}
}

func TestKeepConnectedErrors(t *testing.T) {
	l, book := newLab(t), &logtest.Book{}
	if _, err := l.try(t, "c@localhost", func(o *Options) { o.KeepConnected = []string{"b"} }); !errors.Is(err, ErrBadName) {
		t.Errorf("a name without a host: %v", err)
	}
	a := l.start(t, "a@localhost", func(o *Options) { o.Logger = slog.New(book) })
	if err := a.KeepConnected("b@127.0.0.1"); !errors.Is(err, ErrNameKind) {
		t.Errorf("a long name: %v", err)
	}
	b := l.start(t, "b@localhost", func(o *Options) { o.Cookie = "another" })
	if err := a.KeepConnected(b.Name()); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "a logs the wrong cookie", func() bool { return len(book.Containing("retrying node=b@localhost reason=cookie_mismatch")) == 1 })
	stop(t, a)
	if err := a.KeepConnected(b.Name()); !errors.Is(err, ErrLeaving) {
		t.Errorf("after Stop: %v", err)
	}
}
