package localrooms

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// roomWithTokens is the room "r", whose newest join token was issued at a time.
type roomWithTokens struct {
	Local
	issued  int64
	deleted bool
}

func (r *roomWithTokens) TokenTimes(_ context.Context, id room.ID, _ string) (room.TokenTimes, error) {
	if id != "r" {
		return room.TokenTimes{}, room.ErrNotFound
	}
	return room.TokenTimes{Issued: r.issued}, nil
}

func (r *roomWithTokens) Delete(context.Context, room.ID) error {
	r.deleted = true
	return nil
}

func TestDeletionRevokesEarlierTokensAndNoLaterOne(t *testing.T) {
	for _, c := range []struct {
		id                      room.ID
		issued, until, responds int64 // milliseconds after a whole second; the deletion comes at 300
	}{
		{"r", 123, 300, 301},
		{"r", 0, 999, 1000 + backendLag.Milliseconds()},
		{"unknown", 123, 0, 300},
	} {
		synctest.Test(t, func(t *testing.T) {
			second, until := time.Now().UnixMilli(), int64(0)
			local := &roomWithTokens{issued: second + c.issued}
			rooms := New(Options{Local: local, Revoke: func(_ context.Context, _ room.ID, at int64) {
				if until = at - second; local.deleted {
					t.Error("a client can reconnect between the end of the room and the revocation")
				}
			}})
			time.Sleep(300 * time.Millisecond)
			err := rooms.Delete(t.Context(), c.id)
			if responds := time.Now().UnixMilli() - second; until != c.until || responds != c.responds || err != nil {
				t.Errorf("%+v: revoked until %d, responded at %d: %v", c, until, responds, err)
			}
		})
	}
}
