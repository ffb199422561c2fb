package span

import (
	"slices"
	"testing"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
)

func TestNoMoveToANodeWithoutTheDialect(t *testing.T) {
	s := wire(Options{})
	for n, dialects := range map[replica.Node][]string{"old": nil, "new": {"test"}} {
		s.members.heard[n], s.members.byName[n.Name()] = replica.Member{}, &member{node: n, Turn: "turn", Dialects: dialects}
	}
	for client, refused := range map[room.Client]bool{{}: false, {Dialect: "topics", Agent: true}: false, {Dialect: "test"}: true} {
		if unfit := s.placer.unfitTargetsFor(&connection{client: client, resumes: true}); slices.Contains(unfit, "new") || slices.Contains(unfit, "old") != refused {
			t.Errorf("%+v: %v", client, unfit)
		}
	}
}
