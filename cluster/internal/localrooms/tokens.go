package localrooms

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/grant"
)

// Requests of REST, of the Erlang API and of other nodes all delete through these methods, on the
// room's owner. Timers and a shutdown do not, so they revoke no token.

// backendLag is how far the backend's clock may be behind without a fresh token being refused.
const backendLag = 100 * time.Millisecond

// Delete ends a room and revokes its join tokens.
func (c *Rooms) Delete(ctx context.Context, id room.ID) error {
	times, found := c.tokenTimes(ctx, id, "")
	if found {
		until := revokedUntil(times)
		c.Revoke(ctx, id, until)
		defer awaitFreshTokens(ctx, times, until)
	}
	began := time.Now()
	err := c.Local.Delete(ctx, id)
	if err == nil && c.deleted != nil {
		c.deleted(ctx, Deletion{Room: id, Began: began})
	}
	return err
}

// DeletePeer implements room.Service.
func (c *Rooms) DeletePeer(ctx context.Context, id room.ID, peer string) error {
	return c.RemovePeer(ctx, id, peer, "")
}

// RemovePeer implements room.Service.
func (c *Rooms) RemovePeer(ctx context.Context, id room.ID, peer, reason string) error {
	times, found := c.tokenTimes(ctx, id, peer)
	if found { // the room dates the removal itself
		defer func() { awaitFreshTokens(ctx, times, revokedUntil(times)) }()
	}
	began := time.Now()
	err := c.Local.RemovePeer(ctx, id, peer, reason)
	if err == nil && c.deleted != nil {
		c.deleted(ctx, Deletion{Room: id, Member: peer, Began: began})
	}
	return err
}

func (c *Rooms) tokenTimes(ctx context.Context, id room.ID, peer string) (room.TokenTimes, bool) {
	if c.Revoke == nil || (c.Revocable != nil && !c.Revocable(id)) {
		return room.TokenTimes{}, false
	}
	times, err := c.TokenTimes(ctx, id, peer)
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
func awaitFreshTokens(ctx context.Context, times room.TokenTimes, revoked int64) {
	wait := min(time.Until(time.UnixMilli(revoked-times.Ahead+1)), time.Second)
	if admit.WholeSecond(times.Issued) {
		wait += backendLag
	}

	end := time.Now().Add(wait)
	if wait > 0 && wait <= time.Millisecond {
		nap(wait)
	}
	run.Sleep(ctx, time.Until(end))
}

// Deletion is a request to delete something.
type Deletion struct {
	Room   room.ID
	Member string // a peer or component; empty for the room itself
	Began  time.Time
	Result error
}

// A room may end at any time without a trace, so its owner passes each decision about an identity to
// Options.Decide before it responds.

// AddPeer implements room.Service.
func (c *Rooms) AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error) {
	p, err := c.Local.AddPeer(ctx, id, cfg)
	if err != nil || p.Identity.Subject == "" || cfg.Step == admit.Find {
		return p, err
	}
	if s, found := c.decisions(ctx, id, p.ID); found {
		c.Decide(ctx, admit.Decided{Room: string(id), Subject: p.Identity.Subject, Summary: s, Awaited: !cfg.IsAdmission()})
	}
	return p, nil
}

// keepDecision follows an action, also one that has failed, because it may have taken effect.
func (c *Rooms) keepDecision(ctx context.Context, id room.ID, action room.Action) {
	peer := room.DecidesAbout(action)
	if peer == "" {
		return
	}
	s, found := c.decisions(ctx, id, peer)
	if !found {
		return
	}
	r, _ := c.Get(ctx, id) // the end of the room or the peer revokes the tokens itself
	if i := slices.IndexFunc(r.Peers, func(p room.Peer) bool { return p.ID == peer }); i >= 0 {
		c.Decide(ctx, admit.Decided{Room: string(id), Subject: r.Peers[i].Identity.Subject, Summary: s, Awaited: true})
	}
}

func (c *Rooms) decisions(ctx context.Context, id room.ID, peer string) (s grant.Summary, found bool) {
	if c.Decide == nil {
		return s, false
	}
	times, _ := c.tokenTimes(ctx, id, peer)
	s = grant.Decisions(times.Set).Summary()
	return s, s != grant.Summary{}
}

// Signer signs what clients enter this node's rooms with.
type Signer interface {
	PeerToken(id room.ID, peer string) string
	// HiddenPeerToken is for a hidden viewer.
	HiddenPeerToken(id room.ID, peer string) string
	// Invitation is for the room with this life only. It is "" when the room's id is too long for one.
	Invitation(id room.ID, life int64, until time.Time) string
}

// PeerToken signs the kind of token that a peer needs.
func PeerToken(s Signer, id room.ID, peer string, hidden bool) string {
	if hidden {
		return s.HiddenPeerToken(id, peer)
	}
	return s.PeerToken(id, peer)
}

// ErrNoSigner is the error of a node without a Signer.
var ErrNoSigner = errors.New("this node signs nothing for others")
