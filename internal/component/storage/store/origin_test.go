package store

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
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
		"after its end":      {Origin{"second", ended + 9, ended, ""}, false, "talk.ogg"},
		"beside it":          {Origin{"second", ended + 9, ended - 1, ""}, false, "talk_2.ogg"},
		"before it":          {Origin{"second", began - 1, began - 9, ""}, false, "talk_2.ogg"},
		"the same recording": {Origin{"first", ended + 9, began, ""}, false, "talk.ogg"},
		"write-only":         {Origin{"second", now, ended, ""}, true, "talk.ogg"},
		"write-only, spares": {Origin{"second", now, ended, Spare}, true, "talk_2.ogg"},
		"readable, spares":   {Origin{"second", now, ended, Spare}, false, "talk.ogg"},
		"readable, avoids":   {Origin{"second", now, 0, Avoid}, false, "talk_2.ogg"},
		"write-only, late":   {Origin{"second", now - 2*lateAfter.Milliseconds(), began - 9, ""}, true, "talk_2.ogg"},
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
				key, _ := Put(t.Context(), s.target, Headers{}, second, Name{Key: "talk.ogg", Second: "talk_2.ogg", Origin: c.origin})
				return key
			}

			for _, upload := range []func(*fakeStore) string{journalled, preliminary} {
				s := newFakeStore(t)
				s.writeOnly = c.writeOnly
				if _, err := Put(t.Context(), s.target, first, name, Name{Key: "talk.ogg", Second: "unused", Origin: first.Origin}); err != nil {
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

// The sample is that of a file whose node has lost contact with another.
func TestFileInDoubtAvoidsAKeyThatNothingProtects(t *testing.T) {
	var stored Headers
	text, err := os.ReadFile(samples + "/origin-2/headers.json")
	if err != nil || json.Unmarshal(text, &stored) != nil {
		t.Fatalf("%s: %v", text, err)
	}

	for writeOnly, want := range map[bool]string{false: "talk.ogg", true: "talk_2.ogg"} {
		s := newFakeStore(t)
		s.writeOnly, s.conditional = writeOnly, "ignore"
		n, e := startNode(t, Options{}), s.meeting()
		e.Alternative, e.Headers = "talk_2.ogg", stored
		n.record("one", e, map[string]string{"meeting.ogg": "one side"})

		if key, got := n.outcome().Key, s.contents(); key != want || len(got) != 1 || got[want] != "one side" {
			t.Errorf("write-only: %t; the key is %s, and the bucket has %q", writeOnly, key, got)
		}
	}
}

func TestImagesReplaceOnlyThoseOfARecordingThatHadEnded(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	record := func(writer string, began time.Time) {
		e := s.meeting()
		e.Selection, e.Alternative = Selection{Rename: "image_", To: "still_"}, writer+"_"
		e.Headers.Origin = Origin{Writer: writer, ReplacesUntil: began.UnixMilli()}
		n.record(writer, e, map[string]string{"image_0.jpeg": writer})
		n.outcome()
	}

	earlier := time.Now().Add(-time.Second)
	record("first", earlier)
	record("beside", earlier)
	if got := s.contents(); got["still_0.jpeg"] != "first" || got["beside_0.jpeg"] != "beside" {
		t.Errorf("the bucket has %q", got)
	}

	record("later", time.Now())
	if got := s.contents(); got["still_0.jpeg"] != "later" || len(got) != 2 {
		t.Errorf("the bucket has %q", got)
	}
}

func TestOriginInGoogleStorage(t *testing.T) {
	g, name := testkit.StartGoogleStorage(t), filepath.Join(t.TempDir(), "file")
	target := New(t.Context(), googleOptions(g)).Foreign(googleOption(testkit.BucketName, g.Account))

	for _, c := range []struct {
		origin Origin
		want   string
	}{{Origin{"first", 20, 10, ""}, "talk"}, {Origin{"beside", 25, 15, ""}, "second"}, {Origin{"later", 40, 30, ""}, "talk"}} {
		if err := os.WriteFile(name, []byte(c.origin.Writer), 0o644); err != nil {
			t.Fatal(err)
		}
		key, err := Put(t.Context(), *target, Headers{}, name, Name{Key: "talk", Second: "second", Origin: c.origin})
		if key != c.want || err != nil || string(g.Object(key).Data) != c.origin.Writer {
			t.Errorf("%s goes to %s: %v", c.origin.Writer, key, err)
		}
	}
}
