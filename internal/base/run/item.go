package run

import (
	"context"
	"strings"
	"time"
)

// maxObserverWait bounds the backoff of a loop that GoObserving restarts.
const maxObserverWait = 30 * time.Second

// Item does the work for one item of a loop or of the start, such as a room or a stored event. It counts
// and logs a panic with the item's kind and id, and returns it as a *PanicError. The caller continues
// with the next item, keeps this one stored, and does not try it again at once.
func Item(kind, id string, work func()) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = Caught(strings.TrimSpace(kind+" "+id), v)
			Log(nil, err)
		}
	}()

	work()

	return nil
}

// GoObserving starts a loop that only measures or reports. After a panic or an error, fn is called
// again, however often that happens: no call ends for the sake of statistics.
func (g *Group) GoObserving(name string, fn func(ctx context.Context) error) bool {
	return g.Go(name, func(ctx context.Context) error {
		for wait := firstBackoff; ; wait = min(2*wait, maxObserverWait) {
			began := time.Now()
			err := g.Try(name, func() error { return fn(ctx) })
			if err == nil || ctx.Err() != nil {
				return err
			}

			if time.Since(began) > restartPeriod {
				wait = firstBackoff
			}
			g.log.Warn("restarting a failed loop", "goroutine", g.name+"/"+name, "error", err)

			select {
			case <-time.After(wait):
			case <-ctx.Done():
				return nil
			}
		}
	})
}
