package logqueue

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// pipe takes a line only when somebody reads.
type pipe struct {
	reading chan struct{} // closed: from now on
	mu      sync.Mutex
	text    strings.Builder
}

func (p *pipe) Write(line []byte) (int, error) {
	<-p.reading
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.Write(line)
}

func notice(lost int, _ error) []byte { return fmt.Appendf(nil, "lost %d\n", lost) }

func TestNobodyReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{reading: make(chan struct{})}
		w := New(p, notice)
		began := time.Now()
		line := []byte(strings.Repeat("x", 1023) + "\n")
		fits := limit / len(line)
		for range fits + 10 {
			if n, err := w.Write(line); n != len(line) || err != nil {
				t.Fatal(n, err)
			}
		}
		_, _ = w.Write([]byte("short\n")) // would fit, but stood after lost lines
		if took := time.Since(began); took != 0 {
			t.Errorf("writing waited for %v", took)
		}
		if err := w.Sync(); !errors.Is(err, ErrUnread) || time.Since(began) != syncTime {
			t.Errorf("Sync: %v after %v", err, time.Since(began))
		}
		close(p.reading)
		if err := w.Sync(); err != nil {
			t.Fatal(err)
		}
		_, _ = w.Write([]byte("next\n"))
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if want := strings.Repeat(string(line), fits) + "lost 11\nnext\n"; p.text.String() != want {
			t.Errorf("%d bytes, want %d; the end is %q", p.text.Len(), len(want), p.text.String()[p.text.Len()-20:])
		}
	})
}

// TestCloseUnread: the end of the program waits for a second, not for a reader.
func TestCloseUnread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{reading: make(chan struct{})}
		w := New(p, notice)
		_, _ = w.Write([]byte("a\n"))
		began := time.Now()
		if err := w.Close(); !errors.Is(err, ErrUnread) || time.Since(began) != syncTime {
			t.Errorf("Close: %v after %v", err, time.Since(began))
		}
		close(p.reading)
	})
}

// TestLinesAreWhole: each line is one write, in the order of its writer.
func TestLinesAreWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{reading: make(chan struct{})}
		close(p.reading)
		w := New(p, notice)
		var all sync.WaitGroup
		for i := range 4 {
			all.Go(func() {
				for n := range 500 {
					_, _ = fmt.Fprintf(w, "%d %d\n", i, n)
				}
			})
		}
		all.Wait()
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		var next [4]int
		for line := range strings.Lines(p.text.String()) {
			var i, n int
			if _, err := fmt.Sscanf(line, "%d %d\n", &i, &n); err != nil || n != next[i] {
				t.Fatalf("line %q, want number %d (%v)", line, next[i], err)
			}
			next[i]++
		}
		if next != [4]int{500, 500, 500, 500} {
			t.Errorf("lines: %v", next)
		}
	})
}

// TestLongLine: a line beyond the queue's size is cut, and the log continues.
func TestLongLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pipe{reading: make(chan struct{})}
		close(p.reading)
		w := New(p, notice)
		long := strings.Repeat("x", 2*limit) + "\n"
		if n, err := w.Write([]byte(long)); n != len(long) || err != nil {
			t.Fatal(n, err)
		}
		_, _ = w.Write([]byte("next\n"))
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		if want := long[:maxLine] + cutMark + "next\n"; p.text.String() != want {
			t.Errorf("%d bytes, want %d", p.text.Len(), len(want))
		}
	})
}
