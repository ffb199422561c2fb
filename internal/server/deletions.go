package server

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/room"
)

// revokeRoom is cluster.Options.Revoke.
func (s *server) revokeRoom(ctx context.Context, id room.ID, until int64) {
	deletions := &s.frontend.admission.Deletions
	deletions.Add(string(id), until)
	s.frontend.early.note(earlyRemovals, string(id))
	deletions.Sync(context.WithoutCancel(ctx), string(id))
}

// exchangeDeletion is admit.Deletions.Ask.
func (s *server) exchangeDeletion(ctx context.Context, request []byte) (responses [][]byte) {
	replies := s.nodes.AskAll(ctx, admit.DeletionRequest, request)
	s.catchUp.Sent(questionRevocations, replies)
	for _, reply := range replies {
		switch {
		case reply.Err == nil:
			responses = append(responses, reply.Body)
		case !errors.Is(reply.Err, nodes.ErrUnsupported):
			s.main.Warn("cannot exchange the revocation of a room's join tokens", "node", reply.Node, "error", reply.Err)
		}
	}
	return responses
}
