package callreport

import (
	"context"
	"testing"
	"time"
)

// runUntilKilled runs one node by itself, in the background.
func (n *node) runUntilKilled() (kill func()) {
	ctx, cancel := context.WithCancel(n.lab.t.Context())
	done := make(chan error)
	go func() { done <- n.Run(ctx) }()
	return func() {
		cancel()
		<-done
		n.silent, n.dead = true, true
	}
}

// after changes the lab between two rounds of a running node.
func (l *lab) after(d time.Duration, change func()) time.Time {
	time.Sleep(d + time.Millisecond)
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	return time.Now()
}

func (l *lab) expectLeaves(want map[string]time.Time) {
	l.t.Helper()
	l.run(time.Minute)
	if len(l.published) != len(want) {
		l.t.Errorf("%d reports, want %d", len(l.published), len(want))
	}
	for _, r := range l.published {
		if c := r.Connection; c.LeftAt.Sub(want[c.Identity]).Abs() > time.Second {
			l.t.Errorf("%s left at %v, want %v", c.Identity, c.LeftAt, want[c.Identity])
		}
	}
}

func TestLeftAtAfterAKill(t *testing.T) {
	for lasts := time.Second; lasts < 3*copyPeriod; lasts += 700 * time.Millisecond {
		inLab(t, 2, 1<<20, func(l *lab) {
			a := l.nodes[0]
			for _, name := range []string{"present", "silent", "returned"} {
				a.join("r", 1, name, name)
			}
			kill := a.runUntilKilled()
			silentAt := l.after(3*time.Second, func() { a.open[1].SilentSince, a.open[2].SilentSince = time.Now(), time.Now() })
			l.after(2*time.Second, func() { a.open[2].SilentSince = time.Time{} })
			time.Sleep(lasts)
			kill()
			l.expectLeaves(map[string]time.Time{"present": time.Now(), "silent": silentAt, "returned": time.Now()})
		})
	}
}

func TestFormerStandbyReportsNothing(t *testing.T) {
	inLab(t, 3, 1<<20, func(l *lab) {
		a, added := l.nodes[0], l.nodes[1]
		added.silent = true
		a.join("r", 1, "ana", "p")
		kill := a.runUntilKilled()
		l.after(3*time.Second, func() { added.silent = false })
		time.Sleep(5 * time.Second)
		kill()
		if n := l.nodes[2].Copies(); n != 0 {
			l.t.Errorf("the former standby has %d copies", n)
		}
		l.expectLeaves(map[string]time.Time{"ana": time.Now()})
	})
}
