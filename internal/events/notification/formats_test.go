package notification

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	pb "github.com/fjord-media/fjord/proto"
)

func TestEventsOfFormat3OpenWhole(t *testing.T) {
	text, err := os.ReadFile("../../../testdata/formats/events-3/details.json")
	if err != nil {
		t.Fatal(err)
	}
	var sample struct{ Created, Reported, Report json.RawMessage }
	if err := json.Unmarshal(text, &sample); err != nil {
		t.Fatal(err)
	}

	unnamed, _ := Encode(room.RoomCreated{ID: "r"})
	created := eventlog.Record{Message: unnamed, Detail: sample.Created}
	reported := eventlog.Record{Detail: sample.Reported, Message: Marshal(&pb.ServerMessage{
		Content: &pb.ServerMessage_PeerReport_{PeerReport: &pb.ServerMessage_PeerReport{Report: string(sample.Report)}},
	})}
	for _, r := range []eventlog.Record{created, reported} {
		if body, _ := JSON(r); !strings.Contains(string(body), `"roomName":"acme:Maths 5b"}`) {
			t.Errorf("%s", body)
		}
	}

	if report, _ := ReportOf(reported); jsonText(report.Connection) != string(sample.Report) {
		t.Errorf("the report is %s", jsonText(report.Connection))
	}
	if named, _ := Encode(room.RoomCreated{ID: "r", Name: "a:b"}); string(named) != string(unnamed) {
		t.Errorf("a name has changed Fishjam's message to %q", named)
	}
}
