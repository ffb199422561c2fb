package rooms

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

func TestEachNameHasItsOwnID(t *testing.T) {
	seen := map[room.ID]bool{}
	for _, name := range []string{"plain", "a/b+c=", string(room.IDOfName("", "a/b+c=")), "..", "会議", "a\n", strings.Repeat("x", 256)} {
		id := room.IDOfName("", name)
		if seen[id] || !id.Valid() || len(id) > room.MaxID || CheckName(name) != nil || (string(id) == name) != (name == "plain") {
			t.Errorf("%q has the id %q", name, id)
		}
		seen[id] = true
	}
}
