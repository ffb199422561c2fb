package recording

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// On a full disk the delivery would fail for good, and the ledger retries only a join.
func TestJoinWaitsForSpace(t *testing.T) {
	part, free := time.Now().UTC().Format(partLayout), uint64(0)
	j := Joiner{Library: &Library{Root: t.TempDir()}, Logger: slog.Default(), Responds: func(string) bool { return true }, Space: func() (_, _ uint64) { return 0, free }}
	j.Open = func(_ context.Context, room, part, name string) (io.ReadSeekCloser, error) {
		return j.Library.Open(room, part, name)
	}
	if err := os.WriteFile(filepath.Join(j.Library.begin("r", part, j.Logger).path, ComposedName), []byte("0"), 0o644); err != nil {
		t.Fatal(err)
	}
	job := ledger.Job{Room: "r", Parts: []ledger.Part{{Name: part}}, Part: part}
	if _, err := j.Join(t.Context(), job); err == nil || !strings.Contains(err.Error(), "space") {
		t.Errorf("on a full disk: %v", err)
	}
	free = journalSpace
	if _, err := j.Join(t.Context(), job); err != nil {
		t.Errorf("with space for a journal: %v", err)
	}
}

func TestJoinReportsPartsWithoutAComposedFile(t *testing.T) {
	j := Joiner{
		Open:     func(context.Context, string, string, string) (io.ReadSeekCloser, error) { return nil, fs.ErrNotExist },
		Responds: func(string) bool { return true },
	}
	for want, part := range map[string]ledger.Part{
		"":                       {Location: "raw_recordings/r/p"},
		"has lost":               {Location: "s3://b/r/p", Uploaded: true, Composed: true},
		"uploaded to s3://b/r/p": {Location: "s3://b/r/p", Uploaded: true}, // by release 0.4.0
	} {
		r, err := j.Join(t.Context(), ledger.Job{Parts: []ledger.Part{part}})
		if err != nil || r.Absent || !strings.HasSuffix(r.Faults, want) || want == "" && r.Faults != "" {
			t.Errorf("%+v gives %+v (%v), want %q", part, r, err, want)
		}
	}
}

func TestFileThatPlaysIsNotAFailedEgress(t *testing.T) {
	const local, inBucket = `{"options":{"egress":"e"}}`, `{"options":{"egress":"e","credentials":{"bucket":"b","region":"r","accessKeyId":"id"}}}`
	lost := errors.New("a part is lost")
	for name, c := range map[string]struct {
		order   string
		size    int64
		outcome store.Outcome
		want    string
	}{
		"on the disk":   {local, 1, store.Outcome{Err: lost}, "<nil> | a part is lost; slow"},
		"in the bucket": {inBucket, 1, store.Outcome{Err: lost, Uploaded: true}, "<nil> | a part is lost; slow"},
		"not uploaded":  {inBucket, 1, store.Outcome{Err: lost}, "a part is lost | slow"},
		"not final":     {local, 1, store.Outcome{Err: lost, Retrying: true}, "a part is lost | slow"},
		"no file":       {local, 0, store.Outcome{Err: lost}, "a part is lost | slow"},
	} {
		var got string
		j := Joiner{Library: &Library{Root: t.TempDir()}, Uploads: store.New(t.Context(), store.Options{})}
		j.Progress = func(p component.Progress) { got = fmt.Sprint(p.Err, " | ", p.Problem) }
		c.outcome.Problem = "slow"
		j.Notified(c.order, ledger.Result{Size: c.size}, c.outcome)
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestLocalFileIsReportedUnderItsKey(t *testing.T) {
	const part = "part_2027-01-01 12:00:00.000000Z"
	for _, key := range []string{"out/talk.mp4", "out/talk_20270101120000.mp4"} {
		var got component.Progress
		j := Joiner{Library: &Library{Root: t.TempDir()}, Uploads: store.New(t.Context(), store.Options{}), Progress: func(p component.Progress) { got = p }}
		f := j.Library.begin("r", part, slog.Default())
		if err := errors.Join(os.WriteFile(filepath.Join(f.path, "meeting.mp4"), nil, 0o644), j.Library.export(f, "meeting.mp4", key)); err != nil {
			t.Fatal(err)
		}
		outcome := store.Outcome{Location: filepath.Join(KeptFolder, "r", part, "meeting.mp4"), Err: errors.New("a part is lost")}
		j.Notified(`{"options":{"egress":"e"},"path":"out/talk.mp4"}`, ledger.Result{Size: 1}, outcome)
		if got.Location != filepath.Join(j.Library.Root, ExportFolder, key) || got.Err != nil {
			t.Errorf("%s: %+v", key, got)
		}
	}
}

func TestOwnBucketWithoutKeysOutlastsAMove(t *testing.T) {
	o := component.Options{"format": "mp4", "meetingFile": true, "filePath": "talk", "credentials": map[string]any{"bucket": "media", "region": "r"}}
	for _, own := range []*store.Target{nil, {Bucket: "other"}} {
		k := Kind{Environment: own != nil, Uploads: store.New(t.Context(), store.Options{Environment: own})}
		if _, err := k.Check(o); err != nil {
			t.Errorf("a node with the bucket %+v ends the recording: %v", own, err)
		}
		if got := (Joiner{Uploads: k.Uploads}).target(order{Options: OptionsOf(o)}); got != own {
			t.Errorf("a node with the bucket %+v delivers to %+v", own, got)
		}
		if err := k.CheckNew(t.Context(), o); !errors.Is(err, component.ErrS3Settings) {
			t.Errorf("a new recording on a node with the bucket %+v: %v", own, err)
		}
	}
}
