package store

import (
	"maps"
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
