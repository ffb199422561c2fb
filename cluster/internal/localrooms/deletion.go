package localrooms

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/room"
)

// Requests of REST, of the Erlang API and of other nodes all delete through these methods, on the
// room's owner. Timers and a shutdown do not, so they revoke no token.

// DiscardRequest deletes a room whose creation has timed out. The token that was to create it stays valid.
const DiscardRequest = "discard_room"

// backendLag is how far the backend's clock may be behind without a fresh token being refused.
const backendLag = 100 * time.Millisecond

// Delete ends a room and revokes its join tokens.
func (c *Rooms) Delete(ctx context.Context, id room.ID) error {
	times, found := c.tokenTimes(ctx, id, "")
	if found {
		c.Revoke(ctx, id, revokedUntil(times))
		defer awaitFreshTokens(ctx, times)
	}
	began := time.Now()
	err := c.Local.Delete(ctx, id)
	if err == nil && c.deleted != nil {
		c.deleted(ctx, Deletion{Room: id, Began: began})
	}
	return err
}

// DeletePeer implements room.PeerService.
func (c *Rooms) DeletePeer(ctx context.Context, id room.ID, peer string) error {
	return c.RemovePeer(ctx, id, peer, "")
}

// RemovePeer implements room.PeerRemover.
func (c *Rooms) RemovePeer(ctx context.Context, id room.ID, peer, reason string) error {
	times, found := c.tokenTimes(ctx, id, peer)
	if found {
		defer awaitFreshTokens(ctx, times)
	}
	began := time.Now()
	err := room.RemovePeer(ctx, c.Local, id, peer, reason)
	if err == nil && c.deleted != nil {
		c.deleted(ctx, Deletion{Room: id, Member: peer, Began: began})
	}
	return err
}

// TokenTimer is the optional method of Local without which a deletion revokes no token.
type TokenTimer interface {
	TokenTimes(ctx context.Context, id room.ID, peer string) (room.TokenTimes, error)
}

func (c *Rooms) tokenTimes(ctx context.Context, id room.ID, peer string) (room.TokenTimes, bool) {
	rooms, ok := c.Local.(TokenTimer)
	if !ok || c.Revoke == nil {
		return room.TokenTimes{}, false
	}
	times, err := rooms.TokenTimes(ctx, id, peer)
	return times, !errors.Is(err, room.ErrNotFound) && !errors.Is(err, room.ErrSuspended)
}

// revokedUntil is the last millisecond in which the backend signs a token that a deletion now refuses.
func revokedUntil(times room.TokenTimes) int64 {
	until := times.Removed(time.Now())
	if admit.WholeSecond(times.Issued) {
		return admit.EndOfSecond(until)
	}
	return until
}

// awaitFreshTokens delays the response to a deletion until a new token is valid. If the backend
// writes iat in whole seconds, that is the next second, because the tokens from before and after the
// deletion are identical until then.
func awaitFreshTokens(ctx context.Context, times room.TokenTimes) {
	wait := min(time.Until(time.UnixMilli(revokedUntil(times)-times.Ahead+1)), time.Second)
	if admit.WholeSecond(times.Issued) {
		wait += backendLag
	}
	select {
	case <-ctx.Done():
	case <-time.After(wait):
	}
}

// Deletion is a request to delete something.
type Deletion struct {
	Room   room.ID
	Member string // a peer or component; empty for the room itself
	Began  time.Time
	Result error
}

// Handlers serve DiscardRequest.
func (c *Rooms) Handlers() members.Handlers {
	return members.Handlers{DiscardRequest: func(ctx context.Context, request []byte) ([]byte, error) {
		var id room.ID
		err := json.Unmarshal(request, &id)
		if err == nil {
			err = c.Local.Delete(ctx, id)
		}
		if err != nil && !errors.Is(err, room.ErrNotFound) {
			return nil, fmt.Errorf("discard a room: %w", err)
		}
		return []byte("true"), nil
	}}
}
