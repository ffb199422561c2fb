package erlangapi

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// fakeProcess records the first element of each message. Its connection is busy while open is not closed.
type fakeProcess struct {
	pid  etf.Pid
	cb   node.Callbacks
	open chan struct{}

	mu     sync.Mutex
	sent   []int64
	reason etf.Term
}

func (p *fakeProcess) Pid() etf.Pid { return p.pid }

func (p *fakeProcess) PostMonitor(what etf.Term) (etf.Ref, error) {
	if what.(etf.Pid).Node != "app@h" {
		return etf.Ref{}, node.ErrNoConnection
	}
	return etf.Ref{}, nil
}

func (p *fakeProcess) SendNoConnect(ctx context.Context, _, msg etf.Term) error {
	ctx, cancel := context.WithTimeout(ctx, node.DefaultTimeout)
	defer cancel()
	select {
	case <-p.open:
	case <-ctx.Done():
		return ctx.Err()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent = append(p.sent, msg.(etf.Tuple)[0].(int64))
	return nil
}

func (p *fakeProcess) Terminate(reason etf.Term) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reason = reason
}

// expect checks that the process has sent the messages 0 to count-1, and its exit reason (nil: none).
func (p *fakeProcess) expect(t *testing.T, count int, reason etf.Term) {
	t.Helper()
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	var want []int64
	for i := range count {
		want = append(want, int64(i))
	}
	if !slices.Equal(p.sent, want) || p.reason != reason {
		t.Errorf("sent %v and exited with %v, want %d messages and %v", p.sent, p.reason, count, reason)
	}
}

type lab struct {
	*subscriptions
	t         *testing.T
	newest    *fakeProcess
	spawned   uint32
	published int
}

func inLab(t *testing.T, test func(*testing.T, *lab)) {
	synctest.Test(t, func(t *testing.T) {
		l := &lab{t: t}
		group := run.NewGroup(t.Context(), "test", nil)
		defer group.Stop()
		l.subscriptions = newSubscriptions(func(cb node.Callbacks) (process, error) {
			l.spawned++
			l.newest = &fakeProcess{pid: etf.Pid{Node: "f@h", ID: l.spawned}, cb: cb, open: make(chan struct{})}
			return l.newest, nil
		}, group, slog.New(slog.DiscardHandler))
		test(t, l)
	})
}

func subscriber(id int) etf.Pid { return etf.Pid{Node: "app@h", ID: uint32(id)} }

func (l *lab) subscribe(id int) *fakeProcess {
	l.t.Helper()
	if _, err := l.add(subscriber(id), false); err != nil {
		l.t.Fatal(err)
	}
	return l.newest
}

func (l *lab) notify(count, size int) {
	payload := strings.Repeat("x", size)
	for range count {
		l.publish(func() (etf.Term, bool) { return etf.Tuple{l.published, payload}, false })
		l.published++
		synctest.Wait()
	}
}

func TestSlowSubscriberDelaysNoOther(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		fast, slow, frozen := l.subscribe(1), l.subscribe(2), l.subscribe(3)
		close(fast.open)
		l.notify(8, 1<<20)
		fast.expect(t, 8, nil)

		time.Sleep(3 * node.DefaultTimeout)
		close(slow.open)
		slow.expect(t, 8, nil)
		frozen.expect(t, 0, nil)

		l.notify(26, 1<<20)
		frozen.expect(t, 0, endOverflow)
		fast.expect(t, 34, nil)
		slow.expect(t, 34, nil)
	})
}

func TestNumberOfSubscriptions(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		if _, err := l.add(etf.Pid{Node: "other@h"}, false); !errors.Is(err, errNotConnected) {
			t.Errorf("a pid of an unconnected node: %v", err)
		}
		first := l.subscribe(0)
		for i := 1; i < maxSubscriptions; i++ {
			l.subscribe(i)
		}
		if pid, err := l.add(subscriber(0), false); err != nil || pid != first.pid {
			t.Errorf("subscribing again: %v, %v", pid, err)
		}
		if _, err := l.add(subscriber(maxSubscriptions), false); !errors.Is(err, errTooMany) {
			t.Errorf("beyond the limit: %v", err)
		}
		first.cb.Down(etf.Ref{}, subscriber(0), endNoConnection)
		if again := l.subscribe(0); again.pid.ID != maxSubscriptions+2 {
			t.Error("the lost subscription is not replaced")
		}
		first.expect(t, 0, endNoConnection)

		last := l.newest
		if _, err := l.remove(last.pid); err != nil {
			t.Error(err)
		}
		last.expect(t, 0, endNormal)
		l.subscribe(maxSubscriptions)
	})
}

func TestDrainSendsWhatIsPending(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		slow, frozen := l.subscribe(1), l.subscribe(2)
		l.notify(3, 1)
		time.AfterFunc(time.Millisecond, func() { close(slow.open) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if nodes := l.drain(ctx); !slices.Equal(nodes, []string{"app@h"}) {
			t.Errorf("nodes %q", nodes)
		}
		slow.expect(t, 3, endShutdown)
		if _, err := l.add(subscriber(3), false); !errors.Is(err, errStopping) {
			t.Errorf("subscribing while the node stops: %v", err)
		}
		l.group.Stop()
		frozen.expect(t, 0, endShutdown)
	})
}
