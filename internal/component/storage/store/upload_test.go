package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestStreamsOfOneRoomStayApart(t *testing.T) {
	for name, configure := range map[string]func(*fakeStore){
		"full access":                 func(*fakeStore) {},
		"write only":                  func(s *fakeStore) { s.writeOnly = true },
		"If-None-Match ignored":       func(s *fakeStore) { s.conditional = "ignore" },
		"If-None-Match not supported": func(s *fakeStore) { s.conditional = "refuse" },
	} {
		for _, persistent := range []bool{false, true} {
			t.Run(fmt.Sprint(name, "/persistent=", persistent), func(t *testing.T) {
				s := newFakeStore(t)
				configure(s)
				e, root, want := s.hls(), t.TempDir(), map[string]map[string]string{}
				e.Keep = persistent
				for number := range 3 {
					n := startNode(t, Options{Root: root})
					n.record("one", e, streamFiles(number))
					prefix := n.uploaded()
					if (prefix == "r") != (number == 0) {
						t.Errorf("stream %d is below %s", number, prefix)
					}
					want[prefix] = streamFiles(number)
					n.stop()
				}
				s.expect(t, want)
				left, _ := filepath.Glob(filepath.Join(root, "streams", "r", "one", "*"))
				if len(left) != map[bool]int{true: 6}[persistent] {
					t.Errorf("on disk: %v", left)
				}
			})
		}
	}
}

func TestPendingStreamsKeepTheirOrder(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	s.failAll(503, "ServiceUnavailable")
	e := s.hls()
	e.Keep = true
	n.record("one", e, streamFiles(0))
	n.record("one", e, streamFiles(1))
	wait.For(n.t, "both fail", func() bool { return n.Failing() == 2 })
	n.stop()
	s.failAll(0, "")
	n = startNode(t, Options{Root: n.root})
	first, second := n.uploaded(), n.uploaded()
	s.expect(t, map[string]map[string]string{min(first, second): streamFiles(0), max(first, second): streamFiles(1)})
}

func TestOutageIsSurvived(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	s.failAll(400, "RequestTimeout")
	n.record("one", s.hls(), streamFiles(0))
	wait.For(n.t, "20 attempts", func() bool { n.Retry(); return s.count("PUT") >= 20 })
	if n.Waiting() != 1 || n.Failing() != 1 || n.Unfinished() != 1 || len(n.outcomes) != 0 {
		t.Errorf("during the outage: %+v", n.Status())
	}
	s.failAll(0, "")
	n.Retry()
	s.expect(t, map[string]map[string]string{n.uploaded(): streamFiles(0)})
}

func TestRefusalIsReportedAndRetried(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	s.failAll(403, "AccessDenied")
	e := s.hls()
	e.Component, e.Webhook = "c", "the hook"
	n.record("one", e, streamFiles(0))
	o := n.outcome()
	if !o.Retrying || !strings.Contains(fmt.Sprint(o.Err), "AccessDenied") || o.Location != "streams/r/one" || o.Component != "c" || o.Webhook != "the hook" {
		t.Errorf("%+v", o)
	}
	wait.For(n.t, "a drain does not wait", func() bool { return n.Unfinished() == 0 && n.Waiting() == 1 && n.Failed() == 1 })
	s.failAll(0, "")
	n.Retry()
	s.expect(t, map[string]map[string]string{n.uploaded(): streamFiles(0)})
}

// TestLostResponses: the store applies each write, and its first response is an error.
func TestLostResponses(t *testing.T) {
	for _, writeOnly := range []bool{false, true} {
		s, n := newFakeStore(t), startNode(t, Options{})
		lost := map[string]bool{}
		s.writeOnly = writeOnly
		s.fault = func(r *http.Request) (int, string, bool) {
			if r.Method != http.MethodPut || lost[r.URL.Path] {
				return 0, "", false
			}
			lost[r.URL.Path] = true
			return 500, "InternalError", true
		}
		n.record("one", s.hls(), streamFiles(0))
		wait.For(n.t, "it arrives", func() bool { n.Retry(); return n.Waiting() == 0 })
		want := map[string]map[string]string{n.uploaded(): streamFiles(0)}
		if writeOnly { // it cannot tell its own claim from another stream's
			want["r"] = map[string]string{"media.m3u8": streamFiles(0)["media.m3u8"]}
		} else if want["r"] == nil {
			t.Errorf("the first stream is below %v", maps.Keys(want))
		}
		s.expect(t, want)
	}
}

func TestMultipartContinuesAfterARestart(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	s.writeOnly = true
	s.fault = func(r *http.Request) (int, string, bool) {
		return map[bool]int{true: 503}[r.URL.Query().Get("partNumber") == "2"], "SlowDown", false
	}
	files := map[string]string{"a.mp4": strings.Repeat("0123456", 2*minPartSize/7+100), "report.json": "{}"}
	n.record("one", Entry{Kind: "recording", Target: &s.target}, files)
	wait.For(n.t, "part 2 fails twice", func() bool { return s.count("partNumber=2") >= 2 })
	n.stop()
	s.failAll(0, "")
	s.expect(t, map[string]map[string]string{startNode(t, Options{Root: n.root}).uploaded(): files})
	if begun, first := s.count("?uploads"), s.count("partNumber=1"); begun != 1 || first != 1 {
		t.Errorf("%d multipart uploads, part 1 was sent %d times", begun, first)
	}
}

// TestRepeatedPartsAreNoProgress: a store that never completes a file gets a growing backoff.
func TestRepeatedPartsAreNoProgress(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	var failing []int // when each part arrives
	s.fault = func(r *http.Request) (int, string, bool) {
		if r.URL.Query().Get("partNumber") == "2" {
			failing = append(failing, n.Failing())
		}
		return map[bool]int{true: 400}[r.Method == http.MethodPost && r.URL.Query().Has("uploadId")], "InvalidPart", false
	}
	n.record("one", Entry{Kind: "recording", Target: &s.target}, map[string]string{"a.mp4": strings.Repeat("a", minPartSize+1)})
	wait.For(n.t, "it starts again", func() bool { return s.count("partNumber=2") >= 2 })
	s.set(func() {
		if failing[0] != 0 || failing[1] != 1 {
			t.Error(failing)
		}
	})
}

func TestStalledRequestIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, began := &bucket{stall: stallTimeout}, time.Now()
		err := b.request(t.Context(), func(ctx context.Context, watch func(io.Reader) io.Reader) error {
			body := watch(strings.NewReader("slow, but moving"))
			for range 10 {
				time.Sleep(stallTimeout / 2)
				_, _ = body.Read(make([]byte, 1))
			}
			<-ctx.Done()
			return ctx.Err()
		})
		if !errors.Is(err, errStalled) || time.Since(began) != 6*stallTimeout || b.stall != 2*stallTimeout {
			t.Errorf("%v after %s", err, time.Since(began))
		}
	})
}

func TestRefused(t *testing.T) {
	for response, want := range map[minio.ErrorResponse]bool{
		{StatusCode: 403, Code: "AccessDenied"}: true, {StatusCode: 404, Code: "NoSuchBucket"}: true, {StatusCode: 400, Code: "ExpiredToken"}: true,
		{StatusCode: 400, Code: "RequestTimeout"}: false, {StatusCode: 409, Code: "ConditionalRequestConflict"}: false, {StatusCode: 503}: false,
	} {
		if Refused(fmt.Errorf("upload: %w", response)) != want {
			t.Errorf("%d %s: want %v", response.StatusCode, response.Code, want)
		}
	}
}

func TestBackoff(t *testing.T) {
	var b backoff
	began := time.Now()
	now := began
	for i := range 20 {
		delay, overdue := b.next(now, i == 0, false)
		if delay > maxBackoff || i > 10 && delay < maxBackoff/2 || overdue != (now.Sub(began) >= reportAfter) {
			t.Fatalf("attempt %d: %s, %v", i, delay, overdue)
		}
		now = now.Add(delay)
	}
	if delay, overdue := b.next(now, true, false); delay > firstBackoff || overdue {
		t.Errorf("after progress: %s, %v", delay, overdue)
	}
}

func TestStopNamesPendingUploads(t *testing.T) {
	var log bytes.Buffer
	s, n := newFakeStore(t), startNode(t, Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	s.failAll(403, "AccessDenied")
	n.record("one", s.hls(), streamFiles(0))
	n.Flush(t.Context())
	n.stop()
	_, line, _ := strings.Cut(log.String(), "Stopping with a pending upload")
	if !strings.Contains(line, filepath.Join(n.root, "streams", "r", "one")) || !strings.Contains(line, "AccessDenied") {
		t.Error(log.String())
	}
}

func TestDeletionCancelsAnUpload(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	s.failAll(503, "ServiceUnavailable")
	n.record("one", s.hls(), streamFiles(0))
	wait.For(n.t, "it fails", func() bool { return n.Failing() == 1 })
	// In one step: an attempt in the middle of RemoveAll could find a journal without files.
	if err := os.Rename(filepath.Join(n.root, "streams"), filepath.Join(n.root, "deleted")); err != nil {
		t.Fatal(err)
	}
	if o := n.outcome(); o.Err == nil || o.Retrying {
		t.Errorf("%+v", o)
	}
}

func TestRecordingWithoutMediaLeavesNothing(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	for _, e := range []Entry{s.hls(), {Kind: "recording", Local: true}, {Kind: kindHLS, Local: true, Keep: true}} {
		n.record("one", e, nil)
		if o := n.outcome(); !errors.Is(o.Err, ErrNoMedia) {
			t.Errorf("%+v", o)
		}
		if _, err := os.Stat(filepath.Join(n.root, "streams", "r", "one")); err == nil {
			t.Errorf("%+v has left its directory", e)
		}
	}
}

func TestNodesShareADirectory(t *testing.T) {
	s, first := newFakeStore(t), startNode(t, Options{})
	up, err := first.Begin(filepath.Join(first.root, "streams", "r", "one"), s.hls())
	if err != nil {
		t.Fatal(err)
	}
	if second := startNode(t, Options{Root: first.root}); len(second.Status())+len(second.outcomes) > 0 || !Pending(up.Folder()) {
		t.Error("the second node has taken a running recording")
	}
}

func TestDeadlineSplitsLargeRecordings(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	up, err := n.Begin(filepath.Join(n.root, "streams", "r", "one"), Entry{Kind: "recording", Target: &s.target})
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		seconds   int64 // of upload
		remaining time.Duration
		split     bool
	}{{1, time.Second, false}, {60, 2 * time.Minute, false}, {60, 65 * time.Second, true}, {60, time.Second, true}} {
		name := filepath.Join(up.Folder(), "a.mp4")
		if err := errors.Join(os.WriteFile(name, nil, 0o644), os.Truncate(name, step.seconds*assumedRate)); err != nil {
			t.Fatal(err)
		}
		n.Deadline(step.remaining)
		split := false
		select {
		case <-up.Split():
			split = true
		default:
		}
		if split != step.split {
			t.Errorf("%+v", step)
		}
	}
}
