package recording

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// lastPartOnly returns the job of a recording with two parts, and a joiner that has only the second.
// The first is either lost, or had no media.
func lastPartOnly(t *testing.T, lost bool, bucket http.HandlerFunc) (Joiner, ledger.Job) {
	t.Helper()
	const first, second = "part_2027-01-01 12:00:00.000000Z", "part_2027-01-01 12:01:00.000000Z"
	server := httptest.NewServer(bucket)
	t.Cleanup(server.Close)
	root, log := t.TempDir(), slog.New(slog.DiscardHandler)
	j := Joiner{
		Library: &Library{Root: root}, Uploads: store.New(t.Context(), store.Options{Root: root, Logger: log}), Logger: log,
		Responds: func(string) bool { return true }, Space: func() (_, _ uint64) { return math.MaxUint64, math.MaxUint64 },
	}
	t.Cleanup(func() { j.Uploads.Close(context.Background()) })
	j.Open = func(_ context.Context, room, part, name string) (io.ReadSeekCloser, error) {
		return j.Library.Open(room, part, name)
	}
	samples, _ := filepath.Glob("../../../testdata/formats/meeting-1/*composed.mp4")
	if len(samples) != 1 {
		t.Fatalf("the samples are %q", samples)
	}
	media, err := os.ReadFile(samples[0])
	if err == nil {
		err = os.WriteFile(filepath.Join(j.Library.begin("r", second, log).path, ComposedName), media, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	return j, ledger.Job{
		Room: "r", Component: "c", Parts: []ledger.Part{{Name: first, Empty: !lost}, {Name: second}}, Part: second,
		Order: fmt.Sprintf(`{"path":"talk.mp4","options":{"credentials":{"endpoint":%q,"bucket":"media","region":"r","accessKeyId":"id","secretAccessKey":"secret"}}}`, server.URL),
	}
}

// The object under the requested key may be the only copy of the lost part.
func TestPreliminaryFileThatLacksAPartGetsASecondKey(t *testing.T) {
	for lost, want := range map[bool]string{false: "talk.mp4", true: keyWithTime} {
		paths := make(chan string, 1)
		j, job := lastPartOnly(t, lost, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodHead {
				w.WriteHeader(http.StatusNotFound)
				return
			}
			_, _ = io.Copy(io.Discard, r.Body)
			select {
			case paths <- r.URL.Path:
			default:
			}
		})
		key, err := j.UploadPreliminary(t.Context(), job)
		if key != want || (err != nil) != lost {
			t.Fatalf("lost: %t; the key is %q: %v", lost, key, err)
		}
		if got := wait.Receive(t, "the upload", paths); got != "/media/"+want {
			t.Errorf("lost: %t; the bucket has %s", lost, got)
		}
	}
}

func TestFinalFileThatLacksAPartGetsAnAlternativeKey(t *testing.T) {
	for _, lost := range []bool{false, true} {
		// The refusal keeps the journal on disk.
		j, job := lastPartOnly(t, lost, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
		result, err := j.Join(t.Context(), job)
		if err != nil || result.Size == 0 || result.Lacking != lost {
			t.Fatalf("lost: %t; %+v: %v", lost, result, err)
		}
		job.Lacking = result.Lacking
		j.Deliver(job)
		var journal store.Entry
		text, err := os.ReadFile(filepath.Join(j.Library.Root, KeptFolder, "r", job.Part, "upload.json"))
		if err == nil {
			err = json.Unmarshal(text, &journal)
		}
		if err != nil || journal.Selection.To != "talk.mp4" || journal.Alternative != keyWithTime || (journal.Headers.Origin.ReplacesUntil == 0) != lost {
			t.Errorf("lost: %t; the journal is %s: %v", lost, text, err)
		}
	}
}

func TestPreliminaryUploadWithoutAnyPartFails(t *testing.T) {
	j, job := lastPartOnly(t, true, func(http.ResponseWriter, *http.Request) { t.Error("a file was uploaded") })
	job.Parts = job.Parts[:1]
	if key, err := j.UploadPreliminary(t.Context(), job); key != "" || err == nil {
		t.Errorf("the key is %q: %v", key, err)
	}
}

func TestNodeWithOnlyACopyKnowsTheBucketFromTheParts(t *testing.T) {
	for _, uploaded := range []bool{false, true} {
		j := Joiner{Uploads: store.New(t.Context(), store.Options{})}
		if got := j.HasBucket(ledger.Job{Parts: []ledger.Part{{Uploaded: uploaded}, {}}}); got != uploaded {
			t.Errorf("a part is uploaded: %t; the file has a bucket: %t", uploaded, got)
		}
	}
}
