package egress

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// statusLab is one egress of a cluster. A stream has two destinations.
type statusLab struct {
	t     *testing.T
	node  *member
	first record
	ids   map[string]bool
	sent  int
}

func newStatusLab(t *testing.T, kinds ...string) *statusLab {
	l := &statusLab{t: t, node: newCluster().nodes[0], first: newRecord(kinds...), ids: map[string]bool{}}
	l.first.Info, _ = proto.Marshal(&lkpb.EgressInfo{EgressId: "EG_1", FileResults: []*lkpb.FileInfo{{}}, StreamResults: []*lkpb.StreamInfo{{}, {}}})
	l.node.options.Append = func(r eventlog.Record) {
		_, id, _ := strings.Cut(string(r.Message), "EV_")
		id, _, _ = strings.Cut(id, `"`)
		if l.ids[id] {
			t.Errorf("a receiver takes this webhook for a repetition: %s", r.Message)
		}
		l.ids[id] = true
		l.sent++
	}
	return l
}

// report expects a number of webhooks, and "status | error | details" on another node.
func (l *statusLab) report(kind string, p component.Progress, webhooks int, want string) *lkpb.EgressInfo {
	l.t.Helper()
	time.Sleep(time.Second)
	text, _ := json.Marshal(tag{l.first, kind})
	p.Egress, p.Component, l.sent = string(text), cmp.Or(p.Component, kind), 0
	l.node.Report(p)
	l.node.Flush(l.t.Context())
	list, err := API{Tracker: l.node.cluster.nodes[1].Tracker}.list(l.t.Context(), auth.Claims{}, &lkpb.ListEgressRequest{EgressId: "EG_1"})
	if err != nil {
		l.t.Fatal(err)
	}
	info := list.Items[0]
	if got := fmt.Sprint(info.Status, " | ", info.Error, " | ", info.Details); got != "EGRESS_"+want || l.sent != webhooks {
		l.t.Errorf("%q after %d webhooks, want %q after %d", got, l.sent, want, webhooks)
	}
	return info
}

func TestFileSaysWhatItLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newStatusLab(t, "recording")
		l.report("recording", component.Progress{Stage: component.Active}, 2, "ACTIVE |  | ")
		l.report("recording", component.Progress{Stage: component.Active, Problem: "slow"}, 0, "ACTIVE |  | slow")
		l.report("recording", component.Progress{Stage: component.Active, Problem: "slow", Lasting: 1}, 1, "ACTIVE |  | slow")
		l.report("recording", component.Progress{Stage: component.Active, Problem: "slower", Lasting: 1}, 0, "ACTIVE |  | slower")
		l.report("recording", component.Progress{Stage: component.Active}, 0, "ACTIVE |  | ")
		l.report("recording", component.Progress{Stage: component.Ending, Problem: "slower"}, 1, "ENDING |  | slower")
		for _, webhooks := range []int{1, 0} {
			l.report("recording", component.Progress{Stage: component.Ending, Err: errors.New("denied"), Problem: "slower"}, webhooks, "ENDING |  | denied; slower")
		}
		l.report("recording", component.Progress{Stage: component.Ended, Location: "a.mp4", Problem: "slower"}, 1, "COMPLETE |  | slower")
	})
}

func TestEndOfAnErrorNeedsNoWebhook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newStatusLab(t, "recording")
		l.report("recording", component.Progress{Stage: component.Active}, 2, "ACTIVE |  | ")
		l.report("recording", component.Progress{Stage: component.Ending, Err: errors.New("denied")}, 1, "ENDING |  | denied")
		l.report("recording", component.Progress{Stage: component.Ending}, 0, "ENDING |  | ")
	})
}

func TestDestinationFailsAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, now := newStatusLab(t, "rtmp"), time.Now().UnixNano()
		live := component.Destination{Live: true, Began: now}
		report := func(stage component.Stage, second component.Destination, fault error, webhooks int, status, want string) {
			t.Helper()
			p := component.Progress{Stage: stage, Destinations: []component.Destination{live, second}, Faults: []error{nil, fault}}
			s := l.report("rtmp", p, webhooks, status+" |  | ").StreamResults[1]
			if got := fmt.Sprint(s.Status, " ", s.StartedAt != 0, " ", s.Error); got != want {
				t.Errorf("the destination is %q, want %q", got, want)
			}
		}
		refused := errors.New("refused")
		report(component.Active, component.Destination{}, refused, 2, "ACTIVE", "ACTIVE false refused")
		for _, webhooks := range []int{1, 0} {
			report(component.Active, component.Destination{Failed: now}, refused, webhooks, "ACTIVE", "FAILED false refused")
		}
		report(component.Active, live, nil, 1, "ACTIVE", "ACTIVE true ")
		report(component.Ended, live, errors.New("slow"), 1, "COMPLETE", "FINISHED true slow")
	})
}

func TestFailedStreamDoesNotFailTheFile(t *testing.T) {
	for location, want := range map[string]string{"a.mp4": "COMPLETE |  | refused", "": "FAILED | refused | "} {
		synctest.Test(t, func(t *testing.T) {
			l := newStatusLab(t, "recording", "rtmp")
			l.report("recording", component.Progress{Stage: component.Active}, 2, "ACTIVE |  | ")
			failed := []component.Destination{{Failed: 1}, {Failed: 1}}
			l.report("rtmp", component.Progress{Stage: component.Ended, Err: errors.New("refused"), Destinations: failed}, 1, "ACTIVE |  | refused")
			info := l.report("recording", component.Progress{Stage: component.Ended, Location: location, NoMedia: location == ""}, 1, want)
			if s := info.StreamResults[0]; s.Status != lkpb.StreamInfo_FAILED || s.Error != "refused" || s.Duration != 0 {
				t.Error(s)
			}
		})
	}
}

// The first part is lost, so the file begins later than the egress did.
func TestFileStartsAtItsFirstSample(t *testing.T) {
	info := &lkpb.EgressInfo{FileResults: []*lkpb.FileInfo{{}}}
	o := output{Began: 10, Location: "talk.mp4", Files: []component.File{{Location: "other.mp4", Began: 30}, {Location: "talk.mp4", Began: 20}}}
	o.describeFile(info)
	if len(info.FileResults) != 2 || info.FileResults[0].StartedAt != 20 || info.FileResults[1].StartedAt != 30 {
		t.Errorf("%v", info.FileResults)
	}
}

func TestStoredEgressKeepsTheCauseOfItsEnd(t *testing.T) {
	var r record
	text, err := os.ReadFile("../../../../testdata/formats/egress-4/egress.json")
	if err != nil || json.Unmarshal(text, &r) != nil {
		t.Fatalf("%s: %v", text, err)
	}

	// A later report lacks the cause.
	later := r.with(room.ComponentRecording, output{Stage: component.Ended, Updated: time.Now().UnixNano(), Location: "there"})
	for _, merged := range []record{r.Merged(later), later.Merged(r)} {
		if info := merged.describe(time.Now()); info.Status != lkpb.EgressStatus_EGRESS_LIMIT_REACHED || !strings.Contains(info.Error, "disk is full") {
			t.Error(info)
		}
	}
}
