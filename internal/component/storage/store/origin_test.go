package store

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestFileReplacesOnlyARecordingThatHadEnded(t *testing.T) {
	var first Headers
	text, err := os.ReadFile(samples + "/origin-1/headers.json")
	name := filepath.Join(t.TempDir(), "file")
	if err != nil || json.Unmarshal(text, &first) != nil || os.WriteFile(name, []byte("first"), 0o644) != nil {
		t.Fatal(err)
	}

	began, ended, now := first.Origin.ReplacesUntil, first.Origin.Ended, time.Now().UnixMilli()
	for kind, c := range map[string]struct {
		origin    Origin
		writeOnly bool
		want      string
	}{
		"after its end":      {Origin{"second", ended + 9, ended}, false, "talk.ogg"},
		"beside it":          {Origin{"second", ended + 9, ended - 1}, false, "talk_2.ogg"},
		"before it":          {Origin{"second", began - 1, began - 9}, false, "talk_2.ogg"},
		"the same recording": {Origin{"first", ended + 9, began}, false, "talk.ogg"},
		"write-only":         {Origin{"second", now, ended}, true, "talk.ogg"},
		"write-only, late":   {Origin{"second", now - 2*lateAfter.Milliseconds(), began - 9}, true, "talk_2.ogg"},
	} {
		t.Run(kind, func(t *testing.T) {
			journalled := func(s *fakeStore) string {
				n, e := startNode(t, Options{}), s.meeting()
				e.Alternative, e.Headers.Origin = "talk_2.ogg", c.origin
				n.record("one", e, map[string]string{"meeting.ogg": "second"})
				return n.outcome().Key
			}
			preliminary := func(s *fakeStore) string {
				second := filepath.Join(t.TempDir(), "file")
				_ = os.WriteFile(second, []byte("second"), 0o644) // Put then fails
				key, _ := Put(t.Context(), s.target, Headers{Origin: c.origin}, second, "talk.ogg", "talk_2.ogg")
				return key
			}

			for _, upload := range []func(*fakeStore) string{journalled, preliminary} {
				s := newFakeStore(t)
				s.writeOnly = c.writeOnly
				if _, err := Put(t.Context(), s.target, first, name, "talk.ogg", "unused"); err != nil {
					t.Fatal(err)
				}

				key := upload(s)
				if got := s.contents(); key != c.want || got[key] != "second" || (key != "talk.ogg" && got["talk.ogg"] != "first") {
					t.Errorf("the key is %s, and the bucket has %q", key, got)
				}
			}
		})
	}
}
