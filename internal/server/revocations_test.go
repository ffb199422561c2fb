package server

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/room"
)

// withOnlyState is a server that has not started, and whose state file is in a folder.
func withOnlyState(folder string) *server {
	s := &server{main: slog.New(slog.DiscardHandler)}
	s.cfg.ResourcesBasePath = folder
	return s
}

func TestRevocationsOutlastRestartsInTheirOrder(t *testing.T) {
	folder := t.TempDir()
	restart := func(use func(*httpapi.Admission)) {
		s, a := withOnlyState(folder), &httpapi.Admission{}
		if err := errors.Join(s.openState(t.Context(), ""), s.keepRevocations(a)); err != nil {
			t.Fatal(err)
		}
		use(a)
		if err := s.state.Close(t.Context()); err != nil {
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
	for start, want := range []string{"", key, admit.ConcealKey(key)} {
		s, a := withOnlyState(folder), &httpapi.Admission{}
		if err := errors.Join(s.openState(t.Context(), ""), s.keepRevocations(a)); err != nil {
			t.Fatal(err)
		}
		if start == 0 {
			s.storeRevocation(key, 5) // as release 0.4.0 does
		} else if sent := a.Deletions.Latest(9); a.Deletions.Until(key) != 5 || len(sent) != 1 || sent[0].Key != want {
			t.Errorf("start %d: other nodes get %+v", start, sent)
		}
		if err := s.state.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestDecisionsAreReadBack(t *testing.T) {
	folder, want := t.TempDir(), grant.Summary{Withdrawn: grant.Microphone | grant.Hidden, Until: 2e12, Latest: 2e12 + 1, Outdated: 1e12}
	for _, first := range []bool{true, false} {
		s, a := withOnlyState(folder), &httpapi.Admission{}
		if err := errors.Join(s.openState(t.Context(), ""), s.keepRevocations(a)); err != nil {
			t.Fatal(err)
		}
		if first {
			a.Deletions.Decide(admit.Decided{Room: "r", Subject: "ana", Summary: want})
			a.Deletions.Add("newest", 3e12)
		}
		if got, last := a.Deletions.Summary("r", "ana"), a.Deletions.Latest(1); got != want || last[0].Key != "newest" {
			t.Errorf("%+v, and the last to be dropped is %v", got, last)
		}
		if err := s.state.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// Without its file, the node would accept all revoked tokens again.
func TestUnreadableStateFileStopsTheNode(t *testing.T) {
	s := withOnlyState(t.TempDir())
	folder := filepath.Join(s.cfg.ResourcesBasePath, statestore.Folder)
	if err := errors.Join(os.Mkdir(folder, 0o700), os.WriteFile(filepath.Join(folder, "copy.db"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := s.openState(t.Context(), ""); !errors.Is(err, statestore.ErrUnreadable) {
		t.Error(err)
	}
}

func TestJoinKeyAloneNeedsRevocations(t *testing.T) {
	s := withOnlyState("")
	if s.cfg.JoinKey = testkit.JoinKey; !s.revokesTokens() {
		t.Error("a deletion would revoke no join token")
	}
}

func TestRevocationsReachTheOtherNode(t *testing.T) {
	testkit.Simulate(t, nil, func(t *testing.T) {
		nodes := startPairWith(t, "off", map[string]string{"FJ_LIVEKIT_KEYS": "key: secret"})
		first, second := nodes[0].frontend.admission, nodes[1].frontend.admission
		nodes[0].ask(t, "POST", "/room", http.StatusCreated)
		if err := nodes[0].cluster.Anywhere().Delete(t.Context(), "mine"); err != nil {
			t.Fatal(err)
		}
		if until := first.Deletions.Until("mine"); until == 0 || second.Deletions.Until("mine") != until {
			t.Errorf("after a deletion: %d and %d", until, second.Deletions.Until("mine"))
		}

		first.Deletions.Add("missed", 5)
		if second.Deletions.Sync(t.Context(), "missed"); second.Deletions.Until("missed") != 5 {
			t.Error("a missed deletion is not fetched")
		}

		first.Notify(room.PeerDeleted{ID: "r", Peer: "peer", Identity: room.Identity{Subject: "ana"}, Revoked: 5, Requested: true})
		for i := range 2 * revocationsPerPage {
			first.Deletions.Add(fmt.Sprint(i), 5)
		}
		nodes[1].node.Disconnect(nodes[0].node.Name(), nil)
		wait.For(t, "the removed peer and all three pages are copied", func() bool {
			_, _ = nodes[1].node.Connect(t.Context(), nodes[0].node.Name()) // it fails while the old connection ends
			return second.Removed("peer") && len(second.Deletions.Latest(admit.MaxRevocations)) == 2*revocationsPerPage+3
		})
	})
}
