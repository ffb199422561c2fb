package server

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// withOnlyState is a server that has not started, and whose state file is in a folder.
func withOnlyState(folder string) *server {
	s := &server{main: slog.New(slog.DiscardHandler)}
	s.cfg.ResourcesBasePath = folder
	return s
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
	const revocationsPerPage = 2000 // as in package revocation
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
			return second.Removed("r", "peer") && len(second.Deletions.Latest(admit.MaxRevocations)) == 2*revocationsPerPage+3
		})
	})
}
