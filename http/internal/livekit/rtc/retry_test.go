package rtc

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

func TestJoinIsRepeatedOnlyWhileANodeIsUnreachable(t *testing.T) {
	for _, c := range []struct {
		failure, want error
		lasts, limit  time.Duration
	}{
		{room.ErrUnreachable, nil, 5 * time.Second, 5*time.Second + lastRetry},
		{room.ErrUnconfirmed, nil, time.Millisecond, firstRetry},
		{room.ErrCatchingUp, room.ErrCatchingUp, time.Hour, retryLimit},
		{room.ErrNotStored, room.ErrNotStored, time.Hour, 0},
		{room.ErrDraining, room.ErrDraining, time.Hour, 0},
		{room.ErrPeerLimit, room.ErrPeerLimit, time.Hour, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := outlastPause(t.Context(), func(context.Context) error {
				if time.Since(began) < c.lasts {
					return c.failure
				}
				return nil
			})
			if !errors.Is(err, c.want) || time.Since(began) > c.limit {
				t.Errorf("%v for %v: got %v after %v", c.failure, c.lasts, err, time.Since(began))
			}
		})
	}
}
