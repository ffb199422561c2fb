package archive

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/rules/project"
)

func TestProjectListsOnlyItsStreams(t *testing.T) {
	const own = "a_paaaaaaaaaa--talk"
	a := &Archive{Own: Node{Streams: t.TempDir(), Live: func(string) bool { return false }}}
	for _, room := range []string{own, "b_paaaaaaaaaa--talk", "talk"} {
		if err := os.Mkdir(filepath.Join(a.Own.Streams, room), 0o755); err != nil {
			t.Fatal(err)
		}
	}

	ctx := project.Only(t.Context(), project.Of(own))
	if ids, _, err := a.StoredStreams(ctx); err != nil || !slices.Equal(ids, []string{own}) {
		t.Errorf("all nodes have %q: %v", ids, err)
	}
	if ids, err := a.StreamsOn(ctx, ThisNode); err != nil || !slices.Equal(ids, []string{own}) {
		t.Errorf("this node has %q: %v", ids, err)
	}
}
