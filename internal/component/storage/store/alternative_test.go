package store

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFileWithAnAlternativeReplacesNoObject(t *testing.T) {
	for _, text := range []string{"late", strings.Repeat("l", minPartSize+1)} {
		for _, c := range []struct{ taken, writeOnly bool }{{false, false}, {false, true}, {true, false}, {true, true}} {
			s, n := newFakeStore(t), startNode(t, Options{})
			want, key := map[string]string{}, "talk.ogg"
			if s.writeOnly = c.writeOnly; c.taken {
				s.objects[key], want[key], key = "early", "early", "talk_2.ogg"
			}
			want[key] = text
			selection := Selection{Only: "meeting.ogg", Rename: "meeting.ogg", To: "talk.ogg"}
			n.record("one", Entry{Kind: "meeting", Target: &s.target, Selection: selection, Alternative: "talk_2.ogg"}, map[string]string{"meeting.ogg": text})
			if got := n.uploaded(); got != key || !maps.Equal(s.contents(), want) {
				t.Errorf("%+v: the location is %s, and the bucket has %.20q", c, got, s.contents())
			}
		}
	}
}

func TestAlternativeInStoresWithoutConditions(t *testing.T) {
	for _, conditional := range []string{"ignore", "refuse"} {
		for writeOnly, want := range map[bool]string{false: "talk_2.ogg", true: "talk.ogg"} { // the second store cannot tell
			s, n := newFakeStore(t), startNode(t, Options{})
			s.objects["talk.ogg"], s.conditional, s.writeOnly = "early", conditional, writeOnly
			e := s.meeting()
			e.Alternative = "talk_2.ogg"
			n.record("one", e, map[string]string{"meeting.ogg": "late"})
			if o := n.outcome(); o.Key != want || s.contents()[want] != "late" {
				t.Errorf("%s, write-only: %t; %+v, and the bucket has %q", conditional, writeOnly, o, s.contents())
			}
		}
	}
}

func TestStoredImagesSpareEarlierOnes(t *testing.T) {
	s, root := newFakeStore(t), t.TempDir()
	s.objects["still_0.jpeg"] = "early"
	journal, err := os.ReadFile(samples + "/names-1/upload.json")
	folder := filepath.Join(root, "streams", "r", "one")
	if err != nil || os.MkdirAll(folder, 0o755) != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"upload.json": string(journal), "image_0.jpeg": "0", "image_1.jpeg": "1", "report.json": "{}"} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	prefix := startNode(t, Options{Root: root, Environment: &s.target}).uploaded()
	want := map[string]string{"still_0.jpeg": "early", "still_20270101120100_0.jpeg": "0", "still_20270101120100_1.jpeg": "1", "r/report.json": "{}"}
	if prefix != "r" || !maps.Equal(s.contents(), want) {
		t.Errorf("the location is %s, and the bucket has %q", prefix, s.contents())
	}
}

func TestPutTakesTheAlternativeOfATakenKey(t *testing.T) {
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte("late"), 0o644); err != nil {
		t.Fatal(err)
	}

	for kind, configure := range map[string]func(*fakeStore){
		"ordinary":        func(*fakeStore) {},
		"write-only":      func(s *fakeStore) { s.writeOnly = true },
		"no conditions":   func(s *fakeStore) { s.conditional = "ignore" },
		"no replacements": func(s *fakeStore) { s.writeOnly, s.fault = true, s.refuseReplacements },
	} {
		s := newFakeStore(t)
		s.objects["taken"] = "early"
		configure(s)
		for key, want := range map[string]string{"free": "free", "taken": "second"} {
			if got, err := Put(t.Context(), s.target, Headers{}, name, Name{Key: key, Second: "second"}); got != want || err != nil {
				t.Errorf("%s: %s goes to %s: %v", kind, key, got, err)
			}
		}
		if !s.writeOnly { // as after a lost response
			if got, err := Put(t.Context(), s.target, Headers{}, name, Name{Key: "free", Second: "second"}); got != "free" || err != nil {
				t.Errorf("%s: the same file goes to %s: %v", kind, got, err)
			}
		}
		if !maps.Equal(s.contents(), map[string]string{"free": "late", "taken": "early", "second": "late"}) {
			t.Errorf("%s: the bucket has %q", kind, s.contents())
		}
	}
}

func TestSpellingsOfOneBucket(t *testing.T) {
	u := &Uploads{options: Options{Environment: &Target{Region: "eu-west-1", Bucket: "media"}}}
	fields := func(endpoint string) *Credentials {
		return &Credentials{Endpoint: endpoint, Bucket: "media", AccessKeyID: "id"}
	}
	google := googleOption("media", "{}")
	if own := u.KeyID(nil, "a"); own != u.KeyID(fields("s3.eu-west-1.amazonaws.com"), "a") || own == u.KeyID(google, "a") {
		t.Errorf("the node's bucket is %q", own)
	}
	if u.KeyID(google, "a") != u.KeyID(fields("https://storage.googleapis.com"), "a") {
		t.Error("Google's two APIs have different buckets")
	}
}
