package egress

import (
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestEgressWaitsForTheFileOfEachMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newStatusLab(t, "recording")
		delivered := func(id, name string, began int64) component.Progress {
			return component.Progress{Component: id, Stage: component.Ended, Location: name, Files: []component.File{{Name: name, Location: name, Began: began}}}
		}

		l.report("recording", component.Progress{Component: "c", Stage: component.Active}, 2, "ACTIVE |  | ")
		l.report("recording", component.Progress{Component: "c_after_1", Stage: component.Active, Idle: true, Completes: "c"}, 0, "ACTIVE |  | ")
		l.report("recording", component.Progress{Component: "c", Stage: component.Ending, Err: errors.New("the bucket is down")}, 1, "ACTIVE |  | the bucket is down")
		l.report("recording", component.Progress{Component: "c_after_2", Stage: component.Active, Idle: true, Completes: "c_after_1"}, 0, "ACTIVE |  | the bucket is down")
		l.report("recording", delivered("c_after_1", "second", 2), 1, "ACTIVE |  | the bucket is down")
		l.report("recording", component.Progress{Component: "c_after_2", Stage: component.Ended, NoMedia: true}, 1, "ENDING |  | the bucket is down")

		files := l.report("recording", delivered("c", "first", 1), 1, "COMPLETE |  | ").FileResults
		if len(files) != 2 || files[0].Location != "first" || files[1].Location != "second" {
			t.Error(files)
		}
	})
}

func TestStoredEgressHasAllItsMeetings(t *testing.T) {
	var r record
	text, err := os.ReadFile("../../../../testdata/formats/egress-5/egress.json")
	if err != nil || json.Unmarshal(text, &r) != nil {
		t.Fatalf("%s: %v", text, err)
	}

	stripped := r // by a node that knows no meetings
	stripped.Outputs = map[string]output{"recording": r.Outputs["recording"]}
	for _, merged := range []record{r.Merged(stripped), stripped.Merged(r)} {
		info := merged.describe(time.Now())
		files := info.FileResults
		if info.Status != lkpb.EgressStatus_EGRESS_ACTIVE || len(files) != 2 || files[0].Size != 96884 || !strings.HasPrefix(files[1].Filename, "talk_2027") {
			t.Error(info)
		}
	}
}
