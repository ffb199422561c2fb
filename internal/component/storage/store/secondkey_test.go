package store

import (
	"maps"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func (s *fakeStore) meeting() Entry {
	return Entry{Kind: "meeting", Target: &s.target, Selection: Selection{Only: "meeting.ogg", Rename: "meeting.ogg", To: "talk.ogg"}}
}

// refuseReplacements is a policy that only allows new objects.
func (s *fakeStore) refuseReplacements(r *http.Request) (int, string, bool) {
	_, taken := s.objects[strings.TrimPrefix(r.URL.Path, "/media/")]
	writes := r.Method == http.MethodPut && !r.URL.Query().Has("partNumber") || r.Method == http.MethodPost && r.URL.Query().Has("uploadId")
	return map[bool]int{true: http.StatusForbidden}[taken && writes], "AccessDenied", false
}

func TestRefusedReplacementGetsASecondKey(t *testing.T) {
	for _, text := range []string{"whole", strings.Repeat("w", minPartSize+1)} {
		for _, writeOnly := range []bool{false, true} {
			s, n := newFakeStore(t), startNode(t, Options{})
			s.objects["talk.ogg"], s.writeOnly, s.fault = "preliminary", writeOnly, s.refuseReplacements
			n.record("one", s.meeting(), map[string]string{"meeting.ogg": text})
			key := n.uploaded()
			if !regexp.MustCompile(`^talk_\d{20}\.ogg$`).MatchString(key) || !maps.Equal(s.contents(), map[string]string{"talk.ogg": "preliminary", key: text}) {
				t.Errorf("the location is %s, and the bucket has %.20q", key, s.contents())
			}
		}
	}
}

func TestPreliminaryFileThatIsWholeKeepsItsKey(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	s.objects["talk.ogg"], s.fault = "whole", s.refuseReplacements
	n.record("one", s.meeting(), map[string]string{"meeting.ogg": "whole"})
	key := n.uploaded()
	if key != "talk.ogg" || len(s.contents()) != 1 {
		t.Errorf("the location is %s, and the bucket has %q", key, s.contents())
	}
}

func TestFileKeepsItsKeyWhileTheStoreRefusesEverything(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	s.objects["talk.ogg"] = "preliminary"
	s.failAll(http.StatusForbidden, "AccessDenied")
	n.record("one", s.meeting(), map[string]string{"meeting.ogg": "whole"})
	o := n.outcome()
	n.stop()
	s.failAll(0, "")
	key := startNode(t, Options{Root: n.root}).uploaded()
	if !o.Retrying || key != "talk.ogg" || !maps.Equal(s.contents(), map[string]string{key: "whole"}) {
		t.Errorf("after %+v, the location is %s, and the bucket has %q", o, key, s.contents())
	}
}
