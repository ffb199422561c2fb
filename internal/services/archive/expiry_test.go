package archive

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

func TestPartExpiresWithItsWholeRecording(t *testing.T) {
	old, cutoff, young := time.Unix(100, 0), time.Unix(200, 0), time.Unix(300, 0)
	for name, c := range map[string]struct {
		whole, later         State // of the recording, and of its part on node b
		written              time.Time
		down, removed, stays bool
	}{
		"all parts are old":            {whole: Finished, later: Finished, written: old},
		"the later part is young":      {whole: Finished, later: Finished, written: young, stays: true},
		"its age is unknown":           {whole: Finished, later: Finished, stays: true},
		"it runs":                      {whole: Running, later: Running, written: old, stays: true},
		"it waits for its join":        {whole: Finished, later: Uploading, written: old, stays: true},
		"it has ended on a lost node":  {whole: Finished, later: Finished, down: true},
		"it may run on a lost node":    {whole: Running, later: Running, down: true, stays: true},
		"it has run on a removed node": {whole: Running, later: Running, down: true, removed: true},
	} {
		archive, a, b, _, _ := threeNodes(t)
		a.record("r", "first", 1, Finished)
		b.record("r", "later", 2, c.later)
		archive.Own.Written, b.Written = func(_, _ string) time.Time { return old }, func(_, _ string) time.Time { return c.written }
		archive.Own.Continued = func(string) []Recording {
			parts := []Part{{Name: "first", Node: "a", State: Unavailable}, {Name: "later", Node: "b", State: Unavailable}}
			return []Recording{{Room: "r", Component: "c", Part: "first", State: c.whole, Parts: parts}}
		}
		archive.Removed = func(string) bool { return c.removed }
		if c.down {
			b.err = nodes.ErrSilent
		}

		deleted, err := archive.ExpirePart(t.Context(), "r", "first", cutoff, false)
		if err != nil || deleted == c.stays || (len(a.stored) == 1) != c.stays || len(b.stored) != 1 {
			t.Errorf("%s: deleted %t, and the nodes have %v and %v: %v", name, deleted, a.stored, b.stored, err)
		}
	}
}

func TestUnreportedPartWaitsForEveryNode(t *testing.T) {
	archive, a, b, _, _ := threeNodes(t)
	a.record("r", "first", 1, Finished)
	archive.Own.Written = func(_, _ string) time.Time { return time.Unix(1, 0) }
	for _, failure := range []error{nodes.ErrSilent, nil} {
		b.err = failure
		if deleted, err := archive.ExpirePart(t.Context(), "r", "first", time.Now(), true); err != nil || deleted != (failure == nil) {
			t.Errorf("with a node that gives %v, deleted is %t: %v", failure, deleted, err)
		}
	}
}
