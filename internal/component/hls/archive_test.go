package hls

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// settle runs the jobs of a stream's disk.
func settle(s *stream) {
	s.disk.Close()
	_ = s.disk.Run(context.Background())
}

func testStream(t testing.TB, folder string, o streamOptions) *stream {
	a := archive{folder: folder}
	if o.keepsFiles = o.persistent; o.persistent {
		if err := a.resume(); err != nil {
			t.Fatal(err)
		}
		o.continueRecording(a)
	}
	if o.playable == nil {
		o.playable = func() {}
	}
	if o.lives == nil {
		o.lives = func() []int64 { return nil }
	}
	began := time.Now()
	o.wallClock = func(at int64) time.Time { return began.Add(time.Duration(at)) }
	o.disk = newDisk(a, func(err error) { t.Error(err) })
	return newStream(o)
}

// TestEachPartIsStored: after each part, the directory is what a killed node would leave.
func TestEachPartIsStored(t *testing.T) {
	folder, parts := t.TempDir(), 0
	for range 2 { // the second stream continues one that was killed
		s := testStream(t, folder, streamOptions{persistent: true, window: 6})
		for number, header := range []*mp4.Header{testHeader, nil, testHeader, nil, nil} {
			for i := range 12 {
				s.add(mp4.Chunk{Data: []byte("p"), Duration: 0.5, At: int64(parts) * 5e8, Header: header, EndsSegment: i == 11 && number < 4})
				parts, header = parts+1, nil
				settle(s)
				stored, err := readStored(folder)
				text, _ := os.ReadFile(filepath.Join(folder, spool.MediaName))
				if _, invalid := hlscheck.Parse(string(text)); err != nil || invalid != nil || string(text) != string(storedText(stored)) {
					t.Fatalf("%v, %v\n%s", err, invalid, text)
				}
				size, seconds := 0, 0.0
				for _, o := range stored {
					data, _ := os.ReadFile(filepath.Join(folder, spool.SegmentName(o.number)))
					size, seconds = size+len(data), seconds+o.duration
				}
				if _, err := os.Stat(filepath.Join(folder, spool.IndexName)); err != nil || size != parts || seconds != float64(parts)/2 {
					t.Fatalf("after %d parts: %d bytes, %v s, %v", parts, size, seconds, err)
				}
				if _, status := s.open(t.Context(), spool.SegmentName(s.next-1), nil); status != http.StatusNotFound && i < 11 {
					t.Fatalf("a growing segment is served: %d", status)
				}
			}
		}
	}
}

func TestTemporaryStreamYieldsDiskSpace(t *testing.T) {
	folder, low := t.TempDir(), false
	s := testStream(t, folder, streamOptions{lowOnDisk: func() bool { return low }})
	for number := range 41 {
		low = number == 40
		s.add(mp4.Chunk{Data: []byte("p"), Duration: 6, Header: testHeader, EndsSegment: true})
		settle(s)
		want := number + 1
		if low {
			want = partsServed / 6
		}
		if files, _ := filepath.Glob(filepath.Join(folder, "*.m4s")); len(files) != want {
			t.Fatalf("after segment %d: %d files, want %d", number, len(files), want)
		}
	}
}

// runHLS starts a stream in a room.
func runHLS(t *testing.T, r *seatlab.Room, o component.Options) (*seatlab.Component, string) {
	root := t.TempDir()
	k := Kind{Resources: root, Streams: &Streams{}, Uploads: store.New(context.Background(), store.Options{Root: root})}
	t.Cleanup(k.Streams.Close)
	return r.Start("hls", k, o), root
}

func TestDamagedSourceIsReplaced(t *testing.T) {
	withoutPPS := slices.Delete(seatlab.Keyframe(), 1, 2)
	for problem, damaged := range map[string][][]byte{"SPS": seatlab.DamagedKeyframe(), "no SPS or PPS": withoutPPS} {
		r := seatlab.NewRoom(t)
		bad, good := r.NewSource("bad"), r.NewSource("good")
		c, root := runHLS(t, r, component.Options{"persistent": true})
		marked := seatlab.Keyframe()
		marked[2] = append(marked[2], "of the good source"...)
		wait.For(t, "the other video is stored", func() bool {
			bad.Frame(bad.Elapsed(), damaged)
			good.Frame(good.Elapsed(), marked)
			time.Sleep(50 * time.Millisecond)
			names, _ := filepath.Glob(filepath.Join(root, RecordingsFolder, "r", "*.m4s"))
			return slices.ContainsFunc(names, func(name string) bool {
				text, _ := os.ReadFile(name)
				return strings.Contains(string(text), "of the good source")
			})
		})
		if err := c.Stop(); err != nil || !strings.Contains(fmt.Sprint(bad.Property("problem")), problem) {
			t.Errorf("%v; problem: %v", err, bad.Property("problem"))
		}
	}
}

// TestStreamContinuesAfterASplit: a drain queues the upload so far, and a second one begins.
// Viewers do not notice.
func TestStreamContinuesAfterASplit(t *testing.T) {
	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) }))
	defer bucket.Close()
	root, r := t.TempDir(), seatlab.NewRoom(t)
	uploads := store.New(context.Background(), store.Options{Root: root})
	defer uploads.Close(context.Background())
	s3 := map[string]any{"endpoint": bucket.URL, "region": "us-east-1", "bucket": "media"}
	streams := &Streams{}
	defer streams.Close()
	source, c := r.NewSource("a"), r.Start("hls", Kind{Resources: root, Streams: streams, Uploads: uploads}, component.Options{"s3": s3})
	stored := func(name string) string {
		dir := filepath.Join(root, spool.Folder, "r", name)
		wait.For(t, name+" has a playlist", func() bool {
			source.Frame(source.Elapsed(), seatlab.Keyframe())
			time.Sleep(50 * time.Millisecond)
			segments, _ := readStored(dir)
			return len(segments) > 0
		})
		return dir
	}
	if err := os.WriteFile(filepath.Join(stored("hls"), "padding"), make([]byte, 8<<20), 0o644); err != nil {
		t.Fatal(err)
	}
	uploads.Deadline(time.Second)
	second := stored("hls.2")
	var live *hlscheck.Playlist
	wait.For(t, "the stream is playable", func() bool {
		live = fetchPlaylist(t, streams.live("r"), "")
		return live != nil
	})
	if _, err := os.Stat(filepath.Join(second, spool.InitName(0))); err != nil || live.Ended || live.Sequence != 0 {
		t.Errorf("%v; viewers get %+v", err, live)
	}
	if waiting, err := uploads.Waiting(), c.Stop(); waiting != 1 || err != nil {
		t.Errorf("%d uploads wait; %v", waiting, err)
	}
}

// FuzzReadPlaylist: what is read can be written and read again.
func FuzzReadPlaylist(f *testing.F) {
	sample, err := os.ReadFile("../../../testdata/formats/recording-1/" + spool.MediaName)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(sample))
	f.Fuzz(func(t *testing.T, text string) {
		segments, err := readPlaylist(text)
		if err != nil {
			return
		}
		again, err := readPlaylist(string(storedText(segments)))
		if err != nil || len(again) != len(segments) {
			t.Errorf("%d segments, then %d: %v", len(segments), len(again), err)
		}
	})
}
