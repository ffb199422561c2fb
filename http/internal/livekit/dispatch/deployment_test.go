package dispatch

import (
	"os"
	"testing"
	"time"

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

// A worker seems to have no deployment until it reconnects to an upgraded node.
func TestUpgradeOfAWorkersNodeDelaysNoJob(t *testing.T) {
	d, now := New(func() string { return "1" }), time.Unix(10, 0)
	d.SetRoster("node", Roster{Workers: []Worker{{ID: "before", Agent: "notes"}}}, now)
	if !d.Deployed("notes", "") {
		t.Error("the worker of an older node does not count")
	}
	d.SetRoster("node", Roster{Workers: []Worker{{ID: "after", Agent: "notes", Deployment: "eu"}}, Deployments: true}, now)
	if offers := d.Visit(sample(t), now).Offers; len(offers) != 1 || offers[0].Worker != "after" {
		t.Errorf("got %+v", offers)
	}
}
