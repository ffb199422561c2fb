package room

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/rules/project"
)

func TestNameStaysWithinItsProject(t *testing.T) {
	const a, b project.ID = "clinic-a_pabcdefghij", "clinic-b_pabcdefghij"
	names := []string{
		"", "talk", "-talk", "a b", a.Room("talk"), b.Room("talk"), a.Prefix(), string(IDOfName("", "a b")), string(IDOfName(a, "a b")),
		strings.Repeat("x", MaxID), strings.Repeat("x", MaxID-len(a.Prefix())),
	}

	seen := map[ID]string{}
	for _, of := range []project.ID{"", a, b} {
		for _, name := range names {
			id := IDOfName(of, name)
			if earlier, isTaken := seen[id]; isTaken || project.Of(id) != of || !isID(string(id)) {
				t.Errorf("%q of %q has the id %q; taken: %t by %q", name, of, id, isTaken, earlier)
			}
			seen[id] = name
		}
	}

	if IDOfName(a, "talk") != ID(a.Room("talk")) || Resolve(a.Room("a b")) != IDOfName(a, "a b") {
		t.Error("REST and LiveKit mean different rooms")
	}
}
