package archive

import (
	"fmt"
	"io/fs"
	"testing"
	"time"
)

func TestPartsAreOneRecording(t *testing.T) {
	archive, a, b, c, _ := threeNodes(t)
	state := Running
	b.Continued = func(string) []Recording {
		return []Recording{{Room: "r", Component: "id", Part: "1", Started: time.Unix(1, 0), State: state, Parts: []Part{
			{Name: "1", Node: "gone", State: Uploaded}, {Name: "2", Node: "c", State: Unavailable},
			{Name: "3", Node: "a", State: Unavailable}, {Name: "4", Node: "b", State: Unavailable},
		}}}
	}
	archive.Own.Continued = b.Continued // c does not know of the other parts
	c.record("r", "2", 2, Finished)
	a.record("r", "3", 3, Finished)
	b.record("r", "4", 4, Finished)
	a.record("r", "other", 2, Finished)
	ctx := t.Context()
	page := archive.List(ctx, "", "", 1, 5)
	if page.Total != 2 || len(page.Recordings) != 1 || len(page.Recordings[0].Parts) != 4 {
		t.Errorf("%+v", page)
	}
	shows := func(name, want string) {
		t.Helper()
		r, err := archive.Get(ctx, "r", name)
		states := []State{r.State}
		for _, p := range r.Parts {
			states = append(states, p.State)
		}
		if got := fmt.Sprint(states); err != nil || got != want {
			t.Errorf("%s: %s %v, want %s", name, got, err, want)
		}
	}
	shows("id", "[recording uploaded finished finished finished]")
	expect(t, "between two runs", archive.Delete(ctx, "r", "1", false), ErrRunning)
	state, archive.Nodes = Finished, testPeers{b}
	expect(t, "without c", archive.Delete(ctx, "r", "1", false), ErrNodeFailed)
	shows("3", "[finished uploaded unavailable deleted deleted]")
	archive.Nodes = testPeers{b, c}
	expect(t, "with c", archive.Delete(ctx, "r", "1", false), nil)
	expect(t, "again", archive.Delete(ctx, "r", "1", false), fs.ErrNotExist)
	if page := archive.List(ctx, "", "", 0, 5); page.Total != 1 {
		t.Errorf("%+v", page)
	}
}
