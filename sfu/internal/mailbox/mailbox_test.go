package mailbox

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

const taskDelay = 100 * time.Millisecond

// postLater posts in a room whose pace is overdrawn, so that the function waits for the whole delay.
func (m *Mailbox[N]) postLater(due time.Time, fn func()) {
	m.Runner.Pace.Wake(1_000_000, time.Second)
	m.PostPaced(time.Until(due), fn)
}

// TestMailboxOrder: what may wait keeps its turn, and goes at once with what may not.
func TestMailboxOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks := run.NewGroup(context.Background(), "test", nil)
		m := &Mailbox[Notice]{Runner: &Runner[Notice]{Tasks: tasks}, Name: "m", Failed: func(err error) { t.Error(err) }}
		var mu sync.Mutex
		var got []int
		note := func(n int) func() {
			return func() {
				mu.Lock()
				defer mu.Unlock()
				got = append(got, n)
			}
		}
		expect := func(want ...int) {
			t.Helper()
			synctest.Wait()
			mu.Lock()
			defer mu.Unlock()
			if !slices.Equal(got, want) {
				t.Errorf("ran %v, not %v", got, want)
			}
		}
		m.postLater(time.Now().Add(taskDelay), note(1))
		m.postLater(time.Now().Add(taskDelay), note(2))
		expect()
		m.Post(note(3))
		expect(1, 2, 3)
		m.postLater(time.Now().Add(taskDelay), note(4))
		time.Sleep(taskDelay - time.Microsecond)
		m.postLater(time.Now().Add(taskDelay), note(5))
		time.Sleep(time.Millisecond)
		expect(1, 2, 3, 4, 5)
		m.postLater(time.Now().Add(taskDelay), note(6))
		time.Sleep(taskDelay + 1)
		expect(1, 2, 3, 4, 5, 6)
		m.postLater(time.Now().Add(taskDelay), note(7))
		m.postLater(time.Now().Add(time.Millisecond), note(8))
		time.Sleep(time.Millisecond)
		expect(1, 2, 3, 4, 5, 6, 7, 8)
		tasks.Stop()
	})
}

func TestBlockedMailboxDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, release := &Runner[Notice]{Tasks: run.NewGroup(t.Context(), "test", nil)}, make(chan struct{})
		var begun atomic.Int32
		for range 50 {
			(&Mailbox[Notice]{Runner: r}).postLater(time.Now().Add(taskDelay), func() { begun.Add(1); <-release })
		}
		time.Sleep(taskDelay)
		if synctest.Wait(); begun.Load() != 50 {
			t.Errorf("%d of 50 have begun", begun.Load())
		}
		close(release)
	})
}
