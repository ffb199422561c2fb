package rtc

import (
	"context"
	"errors"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

const (
	// retryLimit is how long new attempts begin. It covers a pause, and the time that the nodes need to catch up.
	retryLimit = admit.LongestPause + 2*time.Second
	firstRetry = 25 * time.Millisecond
	lastRetry  = 400 * time.Millisecond
)

// outlastPause repeats a join or a resume while a node that it needs is unreachable or not ready. Other clients
// retry by themselves, but after a 503 LiveKit's SDKs fail to connect, or give up their session.
// A disk that cannot be written does not recover by itself, so that error is returned at once.
func outlastPause(ctx context.Context, attempt func(context.Context) error) error {
	began := time.Now()
	for backoff := firstRetry; ; backoff = min(2*backoff, lastRetry) {
		err := attempt(ctx)
		if !errors.Is(err, room.ErrUnreachable) || errors.Is(err, room.ErrNotStored) || time.Since(began)+backoff > retryLimit {
			return err
		}
		select {
		case <-time.After(backoff):
		case <-ctx.Done():
			return err
		}
	}
}
