package store

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

const (
	keyOf070  = "talk_20270104101112.ogg"
	keyOf0100 = "talk_20270104101112131415.ogg"
)

// leaveUpload returns the root of a node that has stopped with one pending upload.
func (s *fakeStore) leaveUpload(t *testing.T, e Entry, files map[string]string, progress string) (root string) {
	t.Helper()
	fault := s.fault
	s.failAll(http.StatusForbidden, "AccessDenied")
	n := startNode(t, Options{})
	n.record("one", e, files)
	n.outcome()
	n.stop()
	s.set(func() { s.fault, s.requests = fault, nil })

	journal := filepath.Join(n.root, "streams", "r", "one", "upload.json")
	var fields map[string]any
	text, err := os.ReadFile(journal)
	if err != nil || json.Unmarshal(text, &fields) != nil {
		t.Fatalf("%s: %v", text, err)
	}
	fields["began"] = "2027-01-04T11:11:12.131415161+01:00"
	text, _ = json.Marshal(fields)
	for name, text := range map[string][]byte{journal: text, journal + progressSuffix: []byte(progress)} {
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return n.root
}

func TestFlagOfASecondKeyLeadsToItsObject(t *testing.T) {
	for name, c := range map[string]struct {
		uploadedTo         string
		writeOnly, refuses bool
		isFound            bool
	}{
		"0.7.0":                          {uploadedTo: keyOf070, refuses: true, isFound: true},
		"0.10.0":                         {uploadedTo: keyOf0100, refuses: true, isFound: true},
		"deleted":                        {refuses: true},
		"0.7.0, write-only":              {uploadedTo: keyOf070, writeOnly: true, isFound: true},
		"0.10.0, write-only":             {uploadedTo: keyOf0100, writeOnly: true},
		"0.7.0, write-only with refusal": {uploadedTo: keyOf070, writeOnly: true, refuses: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFakeStore(t)
			s.objects["talk.ogg"], s.writeOnly = "preliminary", c.writeOnly
			if c.refuses {
				s.fault = s.refuseReplacements
			}
			if c.uploadedTo != "" {
				s.objects[c.uploadedTo] = "whole"
			}
			want := s.contents()

			root := s.leaveUpload(t, s.meeting(), map[string]string{"meeting.ogg": "whole"}, `{"sent":1,"second":true}`)
			key := startNode(t, Options{Root: root}).uploaded()
			want[key] = "whole"
			if (key == c.uploadedTo) != c.isFound || key == "talk.ogg" || !maps.Equal(s.contents(), want) {
				t.Errorf("the location is %s, and the bucket has %q", key, s.contents())
			}
		})
	}
}

func TestFlagOfASecondKeyLeadsToItsUnfinishedUpload(t *testing.T) {
	text := strings.Repeat("a", minPartSize) + strings.Repeat("b", minPartSize) + "c"
	for _, want := range []string{keyOf070, keyOf0100} {
		s, id := newFakeStore(t), "1-"+want
		s.objects["talk.ogg"], s.writeOnly, s.fault = "preliminary", true, s.refuseReplacements
		s.parts[id] = map[int]string{1: text[:minPartSize], 2: text[minPartSize : 2*minPartSize]}

		progress := fmt.Sprintf(`{"sent":0,"parts":{"id":%q,"etags":["opaque","opaque"]},"second":true}`, id)
		key := startNode(t, Options{Root: s.leaveUpload(t, s.meeting(), map[string]string{"meeting.ogg": text}, progress)}).uploaded()
		if key != want || !maps.Equal(s.contents(), map[string]string{"talk.ogg": "preliminary", key: text}) {
			t.Errorf("the location is %s, and the bucket has %.20q", key, s.contents())
		}
		if len(s.parts) > 0 || s.count("partNumber=1") > 0 {
			t.Errorf("%d uploads are left after %q", len(s.parts), s.requests)
		}
	}
}

// See docs/develop/formats.md.
func TestStoredNamesAreNotComputedAgain(t *testing.T) {
	sample := func(name string) string {
		text, err := os.ReadFile(filepath.Join(samples, "progress-2", name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}

	s := newFakeStore(t)
	s.objects["talk_20270110050607080910.ogg"] = "whole"
	root := s.leaveUpload(t, s.meeting(), map[string]string{"meeting.ogg": "whole"}, sample("meeting.progress"))
	if key := startNode(t, Options{Root: root}).uploaded(); s.contents()[key] != "whole" || len(s.contents()) != 1 {
		t.Errorf("the location is %s, and the bucket has %q", key, s.contents())
	}

	for progress, want := range map[string]string{
		sample("stream.progress"): "r/stream_2027-01-10T05-06-07.080910Z",
		`{"apart":true,"sent":0}`: "r/stream_2027-01-04T10-11-12.131415Z",
	} {
		s = newFakeStore(t)
		prefix := startNode(t, Options{Root: s.leaveUpload(t, s.hls(), streamFiles(1), progress)}).uploaded()
		s.expect(t, map[string]map[string]string{want: streamFiles(1)})
		if prefix != want {
			t.Errorf("the location is %s, want %s", prefix, want)
		}
	}
}

func TestLastKeyIsStoredBeforeItIsUsed(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	s.objects["talk.ogg"] = "preliminary"
	var stored []byte
	s.fault = func(r *http.Request) (int, string, bool) {
		if r.Method != http.MethodPut || !strings.Contains(r.URL.Path, "talk_") || stored != nil {
			return s.refuseReplacements(r)
		}
		stored, _ = os.ReadFile(filepath.Join(n.root, "streams", "r", "one", "upload.json"+progressSuffix))
		stored = append(stored, '\n')
		return http.StatusServiceUnavailable, "SlowDown", true // the response is lost, and the store refuses a repetition
	}

	n.record("one", s.meeting(), map[string]string{"meeting.ogg": "whole"})
	key := n.uploaded()
	if !strings.Contains(string(stored), `"lastKey":"`+key+`"`) || !maps.Equal(s.contents(), map[string]string{"talk.ogg": "preliminary", key: "whole"}) {
		t.Errorf("the location is %s, the progress was %s, and the bucket has %q", key, stored, s.contents())
	}
}

func TestLostResponseAtTheLastKeyOfAWriteOnlyStore(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	s.objects["talk.ogg"], s.writeOnly = "preliminary", true
	isLost := false
	s.fault = func(r *http.Request) (int, string, bool) {
		if r.Method != http.MethodPut || !strings.Contains(r.URL.Path, "talk_") || isLost {
			return s.refuseReplacements(r)
		}
		isLost = true
		return http.StatusServiceUnavailable, "SlowDown", true
	}

	n.record("one", s.meeting(), map[string]string{"meeting.ogg": "whole"})
	wait.For(t, "it arrives", func() bool { n.Retry(); return n.Waiting() == 0 })
	if refusal := n.outcome(); !refusal.Retrying {
		t.Errorf("%+v", refusal)
	}
	if key, stored := n.uploaded(), s.contents(); stored[key] != "whole" || stored["talk.ogg"] != "preliminary" {
		t.Errorf("the location is %s, and the bucket has %q", key, stored)
	}
}
