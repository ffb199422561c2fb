package ingress

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// See docs/develop/formats.md.
func TestStoredIngressKeepsItsProject(t *testing.T) {
	sample, err := os.ReadFile("../../../../testdata/formats/ingress-2/ingress.json")
	if err != nil {
		t.Fatal(err)
	}

	var row sharedrecord.Row[definition]
	err = json.Unmarshal(sample, &row)
	if d := row.Value; err != nil || d.roomID() != "clinic-a_pabcdefghij--talk" || d.describe(stream{}).RoomName != "talk" || idOf(d.Key) != row.Key {
		t.Errorf("%+v, %v", d, err)
	}
}
