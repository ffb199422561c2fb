package server

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/rules/admit"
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
	c := s.nodes.cluster.Load()
	if c == nil { // another node's request has arrived before cluster.Start has returned
		return nil
	}
	for _, response := range c.Ask(ctx, admit.DeletionRequest, request) {
		switch {
		case response.Err == nil:
			responses = append(responses, response.JSON)
		case !errors.Is(response.Err, cluster.ErrUnknownQuestion):
			s.main.Warn("cannot exchange the revocation of a room's join tokens", "node", response.Node, "error", response.Err)
		}
	}
	return responses
}
