package revocation

import (
	"fmt"
	"log/slog"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// openIn starts a Service whose state file is in a folder.
func openIn(t *testing.T, folder string) (*Service, *httpapi.Admission) {
	t.Helper()
	log, a := slog.New(slog.DiscardHandler), &httpapi.Admission{}
	state, err := statestore.Open(statestore.Options{Base: folder, Logger: log})
	if err != nil {
		t.Fatal(err)
	}
	s, err := Open(Options{Admission: a, Logger: log, Store: state, CatchUp: &nodes.CatchUp{}})
	if err != nil {
		t.Fatal(err)
	}
	return s, a
}

func TestRevocationsOutlastRestartsInTheirOrder(t *testing.T) {
	folder := t.TempDir()
	restart := func(use func(*httpapi.Admission)) {
		s, a := openIn(t, folder)
		use(a)
		if err := s.opts.Store.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	restart(func(a *httpapi.Admission) {
		a.Deletions.Add("old", 1)
		a.Deletions.Add("new", 2)
		a.Removals.Add("peer", 3)
	})
	restart(func(a *httpapi.Admission) {
		a.Deletions.Limit = 2
		a.Deletions.Add(admit.SubjectKey("r", "ana"), 4)
	})
	restart(func(a *httpapi.Admission) {
		got := fmt.Sprint(a.Deletions.Latest(9), a.Removals.Latest(9), a.Removals.Limit)
		if want := fmt.Sprint("[{new 2} {r\n"+admit.Conceal("r", "ana")+" 4}] [{peer 3}] ", admit.MaxRemovals); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	})
}

func TestStoredIdentitiesAreConcealed(t *testing.T) {
	folder, key := t.TempDir(), admit.SubjectKey("r", "ana")
	for start := range 3 {
		s, a := openIn(t, folder)
		if start == 0 {
			s.storeRevocation(key, 5) // as release 0.4.0 does
		} else if sent := a.Deletions.Latest(9); a.Deletions.Until(key) != 5 || len(sent) != 1 || sent[0].Key != admit.ConcealKey(key) {
			t.Errorf("start %d: other nodes get %+v", start, sent)
		}
		if err := s.opts.Store.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDecisionsAreReadBack(t *testing.T) {
	folder, want := t.TempDir(), grant.Summary{Withdrawn: grant.Microphone | grant.Hidden, Until: 2e12, Latest: 2e12 + 1, Outdated: 1e12}
	for _, first := range []bool{true, false} {
		s, a := openIn(t, folder)
		if first {
			a.Deletions.Decide(admit.Decided{Room: "r", Subject: "ana", Summary: want})
			a.Deletions.Add("newest", 3e12)
		}
		if got, last := a.Deletions.Summary("r", "ana"), a.Deletions.Latest(1); got != want || last[0].Key != "newest" {
			t.Errorf("%+v, and the last to be dropped is %v", got, last)
		}
		if err := s.opts.Store.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
