package hostrec

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventcluster"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/services/archive"
)

// lab is one room and its event log.
type lab struct {
	room.Service
	room   room.Room
	events []eventlog.Record
}

func (l *lab) Get(context.Context, room.ID) (room.Room, error) { return l.room, nil }

func (l *lab) Moderate(_ context.Context, _ room.ID, a room.Action) error {
	change := a.(room.SetAttributes)
	if err := change.Check(l.room.Attributes); err != nil {
		return err
	}
	l.room.Attributes = roomattr.Apply(l.room.Attributes, change.Changes)
	return nil
}

func (l *lab) End(context.Context) eventcluster.Page { return eventcluster.Page{} }

func (l *lab) Read(context.Context, eventcluster.Cursor, string, int) eventcluster.Page {
	return eventcluster.Page{Records: l.events}
}

func (l *lab) log(e room.Event) {
	record, _ := notification.RecordOf(e)
	l.events = append(l.events, record)
}

func (l *lab) start(t *testing.T, id string) room.Recording {
	t.Helper()
	added := room.Component{ID: id, Properties: map[string]any{"meetingFile": true}}
	if _, err := (Index{Rooms: l, Logger: slog.New(slog.DiscardHandler)}).Start(t.Context(), l.room, func() (room.Component, error) { return added, nil }); err != nil {
		t.Fatal(err)
	}
	return room.Recording{ID: "r", Component: id, Location: "raw_recordings/r/part_1"}
}

func TestHostLearnsHowARecordingEnded(t *testing.T) {
	l := &lab{room: room.Room{ID: "r", Components: []room.Component{{ID: "a"}}}}
	x := Index{Rooms: l, Events: l}
	want := func(state, problem string) {
		t.Helper()
		got := x.List(t.Context(), Within(l.room, 0, 0), time.Time{}, 20)
		if len(got) != 1 || got[0].State != state || !strings.Contains(got[0].Problem, problem) || problem == "" && got[0].Problem != "" {
			t.Errorf("%+v, want one that is %s with the problem %q", got, state, problem)
		}
	}
	recording := l.start(t, "a")
	want(Running, "")
	l.room.Components = nil
	backends := room.RecordingFinished{ID: "r", Component: "b", Location: "raw_recordings/r/part_0"}
	if l.log(backends); Note(t.Context(), l, backends) != nil || len(l.room.Attributes) != 1 {
		t.Errorf("a recording of the backend has changed the room: %v", l.room.Attributes)
	}
	if _, _, err := x.Files(t.Context(), Within(l.room, 0, 0), "b"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the files of the backend's recording: %v", err)
	}
	want(Processing, "no host has stopped it")
	l.log(room.RecordingFailed{Recording: recording, Reason: "AccessDenied", Retrying: true})
	want(Finished, "AccessDenied. The server keeps the files")
	l.log(room.RecordingFinished{Recording: recording})
	want(Finished, "the call was empty")
	l.events = nil // the room has the outcome now
	_ = x.Stop(t.Context(), l.room, "a")
	want(Finished, "")

	l.room.Attributes = nil
	_ = Note(t.Context(), l, room.RecordingFailed{Recording: l.start(t, "c"), Reason: "no space left on device"})
	want(Finished, "has failed: no space left on device")
}

func TestEveryRecordingIsOnOnePage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &lab{room: room.Room{ID: "r"}}
		for i := range 45 {
			_ = Note(t.Context(), l, room.RecordingFinished{Recording: l.start(t, fmt.Sprint(i))})
			if i != 24 { // the last of the first page has the time of the next
				time.Sleep(time.Hour)
			}
		}

		var sizes []int
		seen := map[string]bool{}
		for before := (time.Time{}); len(sizes) < 3; {
			page := Index{}.List(t.Context(), Within(l.room, 0, 0), before, 20)
			for _, r := range page {
				seen[r.ID], before = true, r.StartedAt
			}
			sizes = append(sizes, len(page))
			l.start(t, fmt.Sprint("new", len(sizes)))
		}
		if !slices.Equal(sizes, []int{21, 20, 4}) || len(seen) != 45 {
			t.Errorf("pages of %v have %d recordings", sizes, len(seen))
		}
	})
}

// newFullLab has as many uploaded recordings as fit, and one more.
func newFullLab() (l *lab, count int) {
	l = &lab{room: room.Room{ID: "r", Attributes: map[string]string{}}}
	for size := 0; size <= maxBytes; count++ {
		id := fmt.Sprintf("%036d", count)
		entry := map[string]string{
			startKey + id: encode(start{At: 1798714800000 + int64(count), Meeting: 1798714700000000}), stopKey + id: "true",
			outcomeKey + id: encode(outcome{Location: "s3://media/standup/part_2026-12-31 11:00:00.000000Z/meeting.mp4"}),
		}
		maps.Copy(l.room.Attributes, entry)
		size += roomattr.Size(entry)
	}
	return l, count
}

func TestFullListLeavesARoomAbleToRecord(t *testing.T) {
	l, count := newFullLab()
	l.room.Attributes["livekit.metadata"] = strings.Repeat("x", roomattr.MaxBytes/4)
	l.start(t, "new")

	entries := Within(l.room, 0, 0).entries()
	if oldest := entries[len(entries)-1].id; count < 6000 || len(entries) != count || oldest != fmt.Sprintf("%036d", 1) || len(l.room.Attributes) != 3*(count-1)+2 {
		t.Errorf("%d of %d recordings are left, from %s on, in %d attributes", len(entries), count, oldest, len(l.room.Attributes))
	}
}

func TestOneRecordingIsFoundWithoutTheOthers(t *testing.T) {
	l, _ := newFullLab()
	allocations := testing.AllocsPerRun(1, func() {
		files, _, err := Index{Archive: &archive.Archive{}}.Files(t.Context(), Within(l.room, 1, 0), fmt.Sprintf("%036d", 7))
		if err != nil {
			t.Error(files, err)
		}
	})
	if allocations > 200 {
		t.Errorf("%v allocations", allocations)
	}
}

func TestEntryOutlastsTheAbsenceOfANode(t *testing.T) {
	l, stopped := &lab{room: room.Room{ID: "r"}}, []string{"b@localhost"}
	x := Index{Rooms: l, Archive: &archive.Archive{Stopped: func() []string { return stopped }}}
	_ = Note(t.Context(), l, room.RecordingFinished{Recording: l.start(t, "a")})
	_ = Note(t.Context(), l, room.RecordingFailed{Recording: l.start(t, "empty"), Reason: "no media was received"})
	want := func(id string, failure error, listed bool) {
		t.Helper()
		if _, _, err := x.Files(t.Context(), Within(l.room, 0, 0), id); !errors.Is(err, failure) || lists(l.room, id) != listed {
			t.Errorf("%s: %v, and the room has %v", id, err, l.room.Attributes)
		}
	}

	_ = x.NoteDeletion(t.Context(), "r", []string{"part_1"})
	want("a", archive.ErrNodeFailed, true)
	stopped = nil
	want("a", fs.ErrNotExist, false)
	want("empty", fs.ErrNotExist, true)
}

func TestStoredListOpensWhole(t *testing.T) {
	var r room.Room
	text, err := os.ReadFile("../../../testdata/formats/host-recordings-1/attributes.json")
	if err = errors.Join(err, json.Unmarshal(text, &r.Attributes)); err != nil {
		t.Fatal(err)
	}
	list := Index{}.List(t.Context(), Within(r, 0, 0), time.Time{}, 20)
	if len(list) != 2 || list[0].StartedAt.Hour() != 11 || list[0].State != Finished || list[0].Problem != "" || !strings.Contains(list[1].Problem, "no space") {
		t.Fatalf("%+v", list)
	}
	if o := (Index{}).outcome(t.Context(), r, list[0].ID, start{}); o.Parts != 2 || !strings.HasPrefix(o.Location, "s3://media/standup/part_") {
		t.Errorf("%+v", o)
	}
}

func TestStoredRecordingsBelongToTheirMeetings(t *testing.T) {
	const firstEnd = 1798714900000000 // after both starts by the wall clock
	for sample, want := range map[string]int{"host-recordings-1": 0, "host-recordings-2": 1} {
		var r room.Room
		text, err := os.ReadFile("../../../testdata/formats/" + sample + "/attributes.json")
		if err = errors.Join(err, json.Unmarshal(text, &r.Attributes)); err != nil {
			t.Fatal(err)
		}

		all, later := Index{}.List(t.Context(), Within(r, 0, 0), time.Time{}, 20), Index{}.List(t.Context(), Within(r, firstEnd, 0), time.Time{}, 20)
		if len(all) != 2 || len(later) != want || (want == 1 && later[0].ID != all[0].ID) {
			t.Errorf("%s: an early link lists %+v, and a later one %+v", sample, all, later)
		}
	}
}

func TestHostLearnsWhatARecordingLacks(t *testing.T) {
	l := &lab{room: room.Room{ID: "r", Components: []room.Component{{ID: "a", Properties: map[string]any{"problem": "slow"}}}}}
	x := Index{Rooms: l, Events: l}
	want := func(text string) {
		t.Helper()
		if got := x.List(t.Context(), Within(l.room, 0, 0), time.Time{}, 20)[0]; got.Problem+"|"+got.Warning != text {
			t.Errorf("%+v, want %q", got, text)
		}
	}
	recording := l.start(t, "a")
	want("|The recording has a problem: slow.")
	_ = x.Stop(t.Context(), l.room, "a")
	l.room.Components, recording.Problem, recording.Location = nil, "no video", recording.Location+"/meeting.mp4"
	l.log(room.RecordingFinished{Recording: recording})
	want("|The recording had a problem: no video.")
	_ = Note(t.Context(), l, room.RecordingFailed{Recording: recording, Reason: "a part is lost"})
	want("The recording plays, but is incomplete: a part is lost.|The recording had a problem: no video.")
}
