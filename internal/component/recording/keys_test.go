package recording

import (
	"cmp"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

const (
	keepingOrder = `{"path":"talk.mp4","options":{"keepExisting":true}}`
	keyWithTime  = "talk_20270101120100000000.mp4"
)

func TestNameOfAMeetingFile(t *testing.T) {
	const first, last = "part_2027-01-01 12:00:00.000000Z", "part_2027-01-01 12:01:00.000000Z"
	const rest, egress = `{"path":"talk.mp4"}`, `{"path":"talk.mp4","options":{"egress":"e"}}`
	for name, c := range map[string]struct {
		job         ledger.Job
		key, second string
		replaces    bool
		blindly     store.Caution
	}{
		"REST":                       {ledger.Job{Order: rest}, "talk.mp4", keyWithTime, true, store.Spare},
		"after a preliminary file":   {ledger.Job{Order: rest, Key: "talk.mp4"}, "talk.mp4", keyWithTime, true, ""},
		"after one with another key": {ledger.Job{Order: rest, Key: "talk_1.mp4"}, "talk.mp4", keyWithTime, true, store.Spare},
		"an egress":                  {ledger.Job{Order: egress}, "talk.mp4", keyWithTime, true, ""},
		"in a partition":             {ledger.Job{Order: egress, Key: "talk.mp4", Lacking: true}, "talk.mp4", keyWithTime, false, store.Avoid},
		"a room's own egress":        {ledger.Job{Order: keepingOrder}, "talk.mp4", keyWithTime, false, store.Avoid},
		"its preliminary file":       {ledger.Job{Order: keepingOrder, Key: "talk_1.mp4"}, "talk_1.mp4", "talk_1_20270101120100000000.mp4", true, ""},
		"after its final file":       {ledger.Job{Order: egress, Joined: []string{first}}, keyWithTime, "", true, ""},
		"without a path":             {ledger.Job{Order: `{"prefix":"p","options":{"egress":"e"}}`}, "p/r/" + last + "/meeting.mp4", "", true, ""},
	} {
		job, ended := c.job, Started(last).Add(time.Minute)
		job.Room, job.Component, job.Part, job.Parts = "r", "c", last, []ledger.Part{{Name: first}, {Name: last}}
		want := store.Name{Key: c.key, Second: c.second, Origin: store.Origin{Writer: "c", Ended: ended.UnixMilli(), IfUnreadable: c.blindly}}
		if c.replaces {
			want.Origin.ReplacesUntil = Started(first).UnixMilli()
		}
		if got := nameOf(job, ended); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

func TestStoredManifestNamesItsOwnObject(t *testing.T) {
	job := ledger.Job{Order: keepingOrder}
	text, err := os.ReadFile("../../../testdata/formats/names-1/parts.json")
	if err != nil || json.Unmarshal(text, &job.Manifest) != nil || nameOf(job, time.Now()).Key != "talk_20270101120100.mp4" {
		t.Errorf("%s: %+v, %v", text, nameOf(job, time.Now()), err)
	}
}

func TestPreliminaryFileSparesAnEarlierRecording(t *testing.T) {
	j, job := lastPartOnly(t, false, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		switch {
		case r.Method != http.MethodPut:
			w.WriteHeader(http.StatusForbidden)
		case r.URL.Path != "/media/talk.mp4":
		case r.Header.Get("If-None-Match") == "*":
			w.WriteHeader(http.StatusPreconditionFailed)
		default:
			t.Error("the earlier recording is replaced")
		}
	})
	job.Order = strings.Replace(job.Order, `"options":{`, `"options":{"keepExisting":true,`, 1)
	if key, err := j.UploadPreliminary(t.Context(), job); key != keyWithTime || err != nil {
		t.Errorf("the key is %q: %v", key, err)
	}
}

func TestExportSparesAnEarlierRecording(t *testing.T) {
	for _, c := range []struct {
		order, want string
		taken       bool
		overlap     time.Duration
	}{
		{keepingOrder, "talk.mp4", false, 0},
		{keepingOrder, keyWithTime, true, 0},
		{`{"path":"talk.mp4"}`, "talk.mp4", true, 0},
		{`{"path":"talk.mp4"}`, keyWithTime, true, time.Second},
	} {
		j, job := lastPartOnly(t, false, nil)
		job.Order = c.order
		folder := filepath.Join(j.Library.Root, ExportFolder)
		if c.taken {
			writeExport(t, j.Library, "talk.mp4")
			if err := os.Chtimes(filepath.Join(folder, "talk.mp4"), time.Time{}, startOf(job).Add(c.overlap)); err != nil {
				t.Fatal(err)
			}
		}

		for range 2 { // a crash repeats the join
			if _, err := j.Join(t.Context(), job); err != nil {
				t.Fatal(err)
			}
		}
		var location string
		j.Progress = func(p component.Progress) { location = p.Location }
		order := strings.Replace(c.order, `{"path":"talk.mp4"`, `{"options":{"egress":"a"},"path":"talk.mp4"`, 1)
		j.Notified(order, ledger.Result{Size: 1}, store.Outcome{Location: filepath.Join(KeptFolder, "r", job.Part, "meeting.mp4")})

		first, _ := os.ReadFile(filepath.Join(folder, "talk.mp4"))
		if spared := string(first) == "earlier"; location != filepath.Join(folder, c.want) || spared != (c.want != "talk.mp4") {
			t.Errorf("%+v: the file is %s; the earlier one is spared: %t", c, location, spared)
		}
	}
}

func writeExport(t *testing.T, l *Library, name string) {
	t.Helper()
	folder := filepath.Join(l.Root, ExportFolder)
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, name), []byte("earlier"), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestImagesSpareThoseOfAnotherRecording(t *testing.T) {
	began := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		keeps   bool
		written time.Duration // the other image, after the start
		want    string
	}{{false, -time.Second, "still_"}, {false, time.Second, "still_20270101120000000000_"}, {true, -time.Second, "still_20270101120000000000_"}} {
		l, keeps, want := &Library{Root: t.TempDir()}, c.keeps, c.want
		q := &sequence{kind: Kind{Library: l}, order: order{ImagePrefix: "still_", Options: OptionsOf(component.Options{component.KeepExistingOption: keeps})}}
		q.state.Began, q.seat = began, component.NewSeat(component.SeatOptions{})
		if o := q.imageName().Origin; (o.ReplacesUntil == began.UnixMilli()) == keeps || (o.IfUnreadable == store.Spare) == keeps {
			t.Errorf("keeps: %t; the images have the origin %+v", keeps, o)
		}

		r := &recording{sequence: q, folder: l.begin("r", "part_1", slog.Default())}
		writeExport(t, l, "still_1")
		dated := os.Chtimes(filepath.Join(l.Root, ExportFolder, "still_1"), began, began.Add(c.written))
		if err := cmp.Or(dated, r.folder.replace("own", nil), l.export(r.folder, "own", "another")); err != nil {
			t.Fatal(err)
		}

		if free, taken, later := r.imageKey("0"), r.imageKey("1"), r.imageKey("2"); free != "still_0" || taken != want+"1" || later != want+"2" {
			t.Errorf("keeps: %t; the images are %s, %s and %s", keeps, free, taken, later)
		}
		if q.order.ImagePrefix = ""; q.imageName().Second != "" {
			t.Error("images beside the part's files have an alternative")
		}
	}
}

// A restart gives two recordings parts that begin in one second, and gaps with the same times.
func TestRivalsShareNoKeyWithATime(t *testing.T) {
	seen := map[string]bool{}
	for _, part := range []string{"part_2027-01-01 12:01:00.010000Z", "part_2027-01-01 12:01:00.020000Z"} {
		job := ledger.Job{Contested: []string{"id"}, Order: `{"path":"talk.mp4"}`, Part: part, Lacking: true}
		seen[nameOf(job, time.Now()).Second] = true
		seen[describeFiles(job, []meetingfile.File{{Began: 1}, {Began: 2}})[1].Key] = true

		job.Joined = []string{"earlier"}
		seen["late "+nameOf(job, time.Now()).Key] = true
	}
	if len(seen) != 6 {
		t.Errorf("the keys are %v", seen)
	}
}

func TestPreliminaryFileAvoidsAContestedKey(t *testing.T) {
	j, job := lastPartOnly(t, false, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.Method != http.MethodPut {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	job.Contested = readOrder(job.Order).keyIDs(j.Uploads)
	if key, err := j.UploadPreliminary(t.Context(), job); key != keyWithTime || err != nil {
		t.Errorf("the key is %q: %v", key, err)
	}
}
