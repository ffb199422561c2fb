package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// beginSegments begins an egress with one file, whose content is its name.
func (n *testNode) beginSegments(name string, target Target) *Upload {
	n.t.Helper()
	up, err := n.Begin(filepath.Join(n.root, "streams", "r", name), Entry{Room: "r", Kind: KindSegments, Target: &target})
	if err == nil {
		err = os.WriteFile(filepath.Join(up.Folder(), "file"), []byte(name), 0o644)
	}
	if err != nil {
		n.t.Fatal(err)
	}
	up.Reserve("all.m3u8")
	return up
}

func send(ctx context.Context, up *Upload, key string) error {
	_, err := up.Send(ctx, Object{File: "file", Key: key}, Condition{})
	return err
}

func concludeWith(up *Upload, keys ...string) {
	up.Conclude(func(ctx context.Context) (string, error) {
		for _, key := range keys {
			if err := send(ctx, up, key); err != nil {
				return "", fmt.Errorf("%s: %w", key, err)
			}
		}
		return "", nil
	}, false, nil)
}

func (n *testNode) awaitStatus(what string, match func(Status) bool) {
	n.t.Helper()
	testkit.Within(n.t, time.Minute, what, func() bool { return slices.ContainsFunc(n.Status(), match) })
}

// withStuckEgress returns a node with an ended egress that cannot store the segment before its playlist.
func withStuckEgress(t *testing.T, status int, code string) (*fakeStore, *testNode) {
	t.Parallel()
	s, n := newFakeStore(t), startNode(t, Options{})
	s.set(func() {
		s.fault = func(r *http.Request) (int, string, bool) {
			if strings.HasSuffix(r.URL.Path, "/last.m4s") {
				return status, code, false
			}
			return 0, "", false
		}
	})

	concludeWith(n.beginSegments("earlier", s.target), "last.m4s", "all.m3u8")
	n.awaitStatus("the upload fails", func(s Status) bool { return s.Failure != nil })
	return s, n
}

func TestEarlierEgressDoesNotReplaceALaterOne(t *testing.T) {
	s, n := withStuckEgress(t, http.StatusServiceUnavailable, "SlowDown")
	later := n.beginSegments("later", s.target)
	other := n.beginSegments("other", s.target)
	other.Reserve("other.m3u8")
	if err := send(t.Context(), other, "first.m4s"); err != nil {
		t.Errorf("names of its own: %v", err)
	}
	if err := send(t.Context(), n.beginSegments("elsewhere", newFakeStore(t).target), "all.m3u8"); err != nil {
		t.Errorf("the same key in another store: %v", err)
	}

	began := time.Now()
	if err := send(t.Context(), later, "all.m3u8"); !errors.Is(err, errEarlierUpload) || !strings.Contains(err.Error(), "SlowDown") {
		t.Errorf("while it runs: %v", err)
	}
	if waited := time.Since(began); waited < earlierWait {
		t.Errorf("it gave the earlier upload only %v to recover", waited)
	}

	concludeWith(later, "all.m3u8")
	n.awaitStatus("it waits after its end too", func(s Status) bool { return errors.Is(s.Failure, errEarlierUpload) })

	s.set(func() { s.fault = nil })
	n.uploaded()
	n.uploaded()
	if got := s.contents(); !maps.Equal(got, map[string]string{"first.m4s": "other", "last.m4s": "earlier", "all.m3u8": "later"}) {
		t.Errorf("the bucket has %v", got)
	}
}

func TestRefusedEgressHoldsUpNoLaterOne(t *testing.T) {
	s, n := withStuckEgress(t, http.StatusForbidden, "AccessDenied")
	if err := send(t.Context(), n.beginSegments("later", s.target), "all.m3u8"); err != nil {
		t.Error(err)
	}
}

func TestEarlierFileDoesNotReplaceALaterOne(t *testing.T) {
	t.Parallel()
	s, n := newFakeStore(t), startNode(t, Options{})
	deliver := func(name string) {
		e := s.meeting()
		e.Room, e.Prefix = "r", name // as each part has
		up, err := n.Begin(filepath.Join(n.root, "streams", "r", name), e)
		if err == nil {
			err = os.WriteFile(filepath.Join(up.Folder(), "meeting.ogg"), []byte(name), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
		up.Finish(nil)
	}

	s.failAll(http.StatusServiceUnavailable, "SlowDown")
	deliver("earlier")
	testkit.Within(t, time.Minute, "its backoff has grown", func() bool { return s.count("PUT") >= 3 })
	s.failAll(0, "")
	deliver("later")

	n.uploaded()
	n.uploaded()
	if got := s.contents(); !maps.Equal(got, map[string]string{"talk.ogg": "later"}) {
		t.Errorf("the bucket has %v", got)
	}
}
