package recordings

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

const sampleJournal = "raw_recordings/r/part_1/upload.json"

var sampleOutcome = store.Outcome{
	Room: "r", Component: "c", Kind: "recording", Part: "part_1", Location: "s3://b/r/part_1", Webhook: "http://backend/hook",
	Problem: "a track has no frames", Err: store.ErrNoMedia, Uploaded: true, Continued: true, Excepted: true, NothingElse: true,
}

func openUnreported(t *testing.T, root string) unreported {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	state, err := statestore.Open(statestore.Options{Base: root, Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = state.Close(t.Context()) })
	return unreported{root: root, state: state, flushEvents: func() { state.Put(statestore.Events, "page", "event", []byte("1")) }, log: log}
}

func (u unreported) resumed() (outcomes []store.Outcome) {
	u.resume(func(o store.Outcome) { outcomes = append(outcomes, o) })
	return outcomes
}

func TestOutcomeOrItsEventSurvivesACrash(t *testing.T) {
	u := openUnreported(t, t.TempDir())
	expect := func(step string, hasEvent bool, want ...store.Outcome) {
		t.Helper()
		image := t.TempDir()
		if err := os.CopyFS(image, os.DirFS(u.root)); err != nil {
			t.Fatal(err)
		}
		next := openUnreported(t, image)
		if got := next.resumed(); !slices.Equal(got, want) || next.state.HasRecords(statestore.Events) != hasEvent {
			t.Errorf("%s, the next start reports %+v; it should have the event: %t", step, got, hasEvent)
		}
	}
	u.keep(filepath.Join(u.root, sampleJournal), sampleOutcome)
	expect("once it is kept", false, sampleOutcome)
	u.replace(sampleOutcome, func() {})
	expect("once it is reported", true)
}

func TestOutcomeWithAJournalIsLeftToItsUpload(t *testing.T) {
	u := openUnreported(t, t.TempDir())
	journal := filepath.Join(u.root, "upload.json")
	if err := os.WriteFile(journal, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	u.keep(journal, sampleOutcome)
	if got := u.resumed(); len(got) > 0 || u.state.Flush(t.Context()) != nil || u.state.HasRecords(statestore.Outcomes) {
		t.Errorf("it stays stored, or is reported: %+v", got)
	}
}

// checkFormat requires that an outcome is stored as a format's sample, and that a restart reports it unchanged.
func checkFormat(t *testing.T, format, record string, o store.Outcome) {
	t.Helper()
	sample, err := os.ReadFile("../../../testdata/formats/" + format + "/outcome.json")
	if err != nil {
		t.Fatal(err)
	}

	u := openUnreported(t, t.TempDir())
	u.keep(filepath.Join(u.root, sampleJournal), o)
	written, _ := u.state.Get(statestore.Outcomes, "unreported", record)
	if string(written) != strings.TrimSpace(string(sample)) || !slices.Equal(u.resumed(), []store.Outcome{o}) {
		t.Errorf("the record is %s, and gives %+v", written, u.resumed())
	}
}

func TestFormatOutcomes1(t *testing.T) {
	checkFormat(t, "outcomes-1", "recording/r/c/part_1", sampleOutcome)
}

func TestFormatExtents1(t *testing.T) {
	o := store.Outcome{Room: "r", Component: "c", Kind: "recording", Part: "part_1", Location: "s3://b/r/part_1", Uploaded: true}
	o.Extent = store.Extent{Duration: 90 * time.Second, Size: 5 << 30}
	checkFormat(t, "extents-1", "recording/r/c/part_1", o)
}

var meetingOutcome = store.Outcome{
	Room: "r", Component: "c", Kind: "meeting", Part: "part_1", Location: "s3://b/r/lesson.mp4", Uploaded: true, File: "meeting.mp4", Key: "r/lesson.mp4",
}

func TestFormatOutcomes2(t *testing.T) {
	checkFormat(t, "outcomes-2", "meeting/r/c/part_1/meeting.mp4", meetingOutcome)
}

func TestFormatOutcomes3(t *testing.T) {
	o := store.Outcome{Room: "r", Component: "c", Kind: "hls", Part: "r", Location: "recordings/r", Stream: "0123456789abcdef"}
	o.Extent = store.Extent{Duration: 4 * time.Second, Size: 9}
	checkFormat(t, "outcomes-3", "hls/r/c/r", o)
}

func TestMeetingFileOfOutcomes1HasItsKey(t *testing.T) {
	stored := meetingOutcome
	stored.File, stored.Key = "", ""

	u := openUnreported(t, t.TempDir())
	u.keep(filepath.Join(u.root, sampleJournal), stored)
	if got := u.resumed(); len(got) != 1 || got[0].Key != meetingOutcome.Key {
		t.Errorf("it gives %+v", got)
	}
}

func TestEachFileOfAMeetingKeepsItsOutcome(t *testing.T) {
	further := meetingOutcome
	further.File, further.Key, further.Location = "further.mp4", "r/further.mp4", "s3://b/r/further.mp4"

	u := openUnreported(t, t.TempDir())
	u.keep(filepath.Join(u.root, sampleJournal), further)
	u.keep(filepath.Join(u.root, sampleJournal), meetingOutcome)
	u.drop(meetingOutcome)
	u.await(further)
	if got := u.resumed(); !slices.Equal(got, []store.Outcome{further}) {
		t.Errorf("the next start reports %+v", got)
	}
}
