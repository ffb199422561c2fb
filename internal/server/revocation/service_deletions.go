package revocation

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// RevokeRoom is cluster.Options.Revoke.
func (s *Service) RevokeRoom(ctx context.Context, id room.ID, until int64) {
	if !s.opts.Admission.Revocable(id) {
		return
	}

	deletions := &s.opts.Admission.Deletions
	deletions.Add(string(id), until)
	s.early.note(earlyRemovals, string(id))
	deletions.Sync(context.WithoutCancel(ctx), string(id))
}

// exchangeDeletion is admit.Deletions.Ask.
func (s *Service) exchangeDeletion(ctx context.Context, request []byte) (responses [][]byte) {
	replies := s.opts.Nodes.AskAll(ctx, admit.DeletionRequest, request)
	s.opts.CatchUp.Sent(questionRevocations, replies)
	for _, reply := range replies {
		switch {
		case reply.Err == nil:
			responses = append(responses, reply.Body)
		case !errors.Is(reply.Err, nodes.ErrUnsupported):
			s.opts.Logger.Warn("cannot exchange the revocation of a room's join tokens", "node", reply.Node, "error", reply.Err)
		}
	}
	return responses
}
