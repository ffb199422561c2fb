package dispatch

import (
	"os"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

func TestReadsFormat2(t *testing.T) {
	text, err := os.ReadFile("../../../../testdata/formats/agents-2/attributes.json")
	if err != nil {
		t.Fatal(err)
	}
	all := Read(room.Room{ID: "lesson", Attributes: roomattr.Decode(room.Attributes(text))}).Dispatches
	if len(all) != 2 || all[0].Deployment != "staging" || all[1].Deployment != "canary" {
		t.Errorf("got %v", all)
	}
}
