package roomservice

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// revocationMargin allows for the backend's clock, and for the way of its request.
const revocationMargin = 10 * time.Second

func (s service) removeParticipant(ctx context.Context, id room.ID, req *lkpb.RoomParticipantIdentity) (*emptypb.Empty, error) {
	if req.RevokeTokenTs != 0 && time.Since(time.Unix(req.RevokeTokenTs, 0)).Abs() > revocationMargin {
		return nil, twirp.Errorf(twirp.Unimplemented, "Fjord revokes the tokens that were signed before the removal, so revoke_token_ts must be the current time, or absent")
	}

	p, err := s.find(ctx, id, req.Identity)
	switch isAbsent := errors.Is(err, errNoParticipant) || errors.Is(err, room.ErrNotFound); {
	case isAbsent && req.Identity != "":
		return nil, cmp.Or(s.removeAbsent(ctx, id, req), err)
	case err != nil:
		return nil, err
	case p.Peer == nil:
		return &emptypb.Empty{}, s.Service.DeleteComponent(ctx, id, p.ID)
	}
	return &emptypb.Empty{}, s.Service.DeletePeer(ctx, id, p.ID)
}

// removeAbsent voids the pass of an identity that has left. Its tokens stay valid unless the request says otherwise,
// because backends also clean up after a participant whom they have already given the next one.
func (s service) removeAbsent(ctx context.Context, id room.ID, req *lkpb.RoomParticipantIdentity) (err error) {
	if req.RevokeTokenTs != 0 {
		err = s.revokeTokens(ctx, id, req.Identity)
	}
	if err == nil {
		err = s.Service.Moderate(ctx, id, room.HostAction{Command: admit.Command{Tool: admit.Leave, Target: req.Identity}})
	}

	hasNoPass := errors.Is(err, room.ErrNotFound) || errors.Is(err, room.ErrPeerNotFound) || errors.Is(err, admit.ErrNoHostTools)
	if hasNoPass {
		return nil
	}
	return err
}

// revokeTokens also works if the room has forgotten the identity, or has ended.
func (s service) revokeTokens(ctx context.Context, id room.ID, identity string) error {
	revocation := admit.Decided{Room: string(id), Subject: identity, Summary: grant.Summary{Outdated: time.Now().UnixMilli()}, Awaited: true}
	if send := s.options.Deletions.Decide(revocation); send != nil {
		send(ctx)
	}

	r, err := s.Service.Get(room.WithAway(room.WithAttendingPeers(ctx, identity), identity), id)
	i := slices.IndexFunc(r.Peers, func(p room.Peer) bool { return p.Identity.Subject == identity })
	switch {
	case i >= 0:
		return s.Service.DeletePeer(ctx, id, r.Peers[i].ID)
	case len(r.Away) > 0: // only its record tells which token without a date it has used
		return s.Service.DeletePeer(ctx, id, r.Away[0].ID)
	}
	return err
}
