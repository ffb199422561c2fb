package store

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/powerloss"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestUploadedStreamIsNotUploadedAgainAfterAPowerLoss(t *testing.T) {
	for _, e := range []Entry{{}, {Keep: true}, {Selection: Selection{Except: "header_0.mp4"}}} {
		s, disk := newFakeStore(t), powerloss.New(t)
		n := startNode(t, Options{Root: disk.Root})
		e.Kind, e.Target = kindHLS, &s.target
		n.record("one", e, streamFiles(0))
		n.uploaded()
		image := disk.Synced()
		journals, err := FindJournals(image, "streams")
		if err != nil || len(journals) > 0 {
			t.Errorf("%+v: the next start finds %v: %v", e, journals, err)
		}
		_, returned := powerloss.Files(t, image)["streams/r/one/segment_0.m4s"]
		if returned != e.Keep {
			t.Errorf("%+v: the segment is on disk: %t", e, returned)
		}
	}
}

// The bucket cannot be read, so only the progress says that the objects are the stream's own.
func TestUploadContinuesAfterAPowerLoss(t *testing.T) {
	s, disk := newFakeStore(t), powerloss.New(t)
	s.writeOnly = true
	s.fault = func(r *http.Request) (int, string, bool) {
		return map[bool]int{true: 503}[strings.HasSuffix(r.URL.Path, ".m4s")], "SlowDown", false
	}
	n := startNode(t, Options{Root: disk.Root})
	n.record("one", s.hls(), streamFiles(0))
	wait.For(t, "the segment fails", func() bool { return n.Failing() == 1 })
	n.stop()
	s.failAll(0, "")
	prefix := startNode(t, Options{Root: disk.Synced()}).uploaded()
	if prefix != "r" || len(s.contents()) != len(streamFiles(0)) {
		t.Errorf("the stream is below %s, and the bucket has %q", prefix, s.contents())
	}
}

func TestOutcomeIsAnnouncedWhileItsJournalExists(t *testing.T) {
	for _, e := range []Entry{{Kind: kindHLS, Local: true, Keep: true}, newFakeStore(t).hls()} {
		announced := make(chan Outcome, 1)
		n := startNode(t, Options{Ending: func(journal string, o Outcome) {
			if _, err := os.Stat(journal); err != nil {
				t.Error(err)
			}
			announced <- o
		}})
		n.record("one", e, streamFiles(0))
		if o := n.outcome(); len(announced) != 1 || <-announced != o {
			t.Errorf("%+v was not announced", o)
		}
	}
}
