package logx

import (
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestAuditLinesIgnoreTheLevel(t *testing.T) {
	for _, opts := range []Options{{}, {JSON: true}, {Queued: true}, {JSON: true, Queued: true}} {
		opts.Level = "error"
		l, out := newLogger(t, opts)
		l.Audit().Info("first")
		l.Slog("audit").Info("hidden")
		if err := l.SetLevel("warning"); err != nil {
			t.Fatal(err)
		}
		l.Audit().With("key", "k").Info("second")
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}

		want := []string{"[info] first\n", "key=k [info] second\n"}
		if opts.JSON {
			want = []string{`"severity":"info","message":"first","metadata":{"logger":"audit"}`, `"second"`}
		}
		text := out.String()
		if strings.Count(text, "\n") != 2 || !strings.Contains(text, want[0]) || !strings.Contains(text, want[1]) {
			t.Errorf("%+v: %s", opts, text)
		}
	}
}

// output takes as many bytes as it has space for, once it is read.
type output struct {
	read  chan struct{}
	space int
	text  strings.Builder
}

func (o *output) Write(line []byte) (int, error) {
	<-o.read
	n := min(len(line), o.space)
	o.space -= n
	o.text.Write(line[:n])
	if n < len(line) {
		return n, syscall.ENOSPC
	}
	return n, nil
}

func queuedTo(t *testing.T, out *output, level string) *Logger {
	t.Helper()
	l, err := New(Options{Writer: out, Level: level, Queued: true})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestOtherLinesDisplaceNoAuditLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &output{read: make(chan struct{}), space: 1 << 30}
		l, long := queuedTo(t, out, "debug"), strings.Repeat("x", 1024-len("00:00:00.000 [info] \n"))
		for range 2000 {
			l.Slog("").Debug(long[1:])
		}
		for range 1030 {
			l.Audit().Info(long)
		}
		close(out.read)
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}

		text := out.text.String()
		if n := strings.Count(text, "[info] x"); n != 1024 {
			t.Errorf("%d audit lines", n)
		}
		for _, notice := range []string{"Lost 976 lines of this log", "Lost 6 audit lines"} {
			if !strings.Contains(text, "[warning] "+notice+": the output was not read in time\n") {
				t.Errorf("the log lacks %q, and ends with %q", notice, text[len(text)-200:])
			}
		}
	})
}

func TestLinesThatAFullDiskRefusesAreCounted(t *testing.T) {
	for _, last := range []string{"", "00:00:00.000 [info] later\n"} {
		synctest.Test(t, func(t *testing.T) {
			out := &output{read: make(chan struct{}), space: 5}
			close(out.read)
			l := queuedTo(t, out, "error")
			for range 3 {
				l.Audit().Info("lost")
			}
			synctest.Wait()
			out.space = 1 << 10
			if last != "" {
				l.Audit().Info("later")
			}
			if err := l.Close(); err != nil {
				t.Fatal(err)
			}

			clock := time.Now().Format("15:04:05.000")
			want := strings.ReplaceAll(clock[:5]+"\n00:00:00.000 [warning] Lost 3 audit lines: "+syscall.ENOSPC.Error()+"\n"+last, "00:00:00.000", clock)
			if got := out.text.String(); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
