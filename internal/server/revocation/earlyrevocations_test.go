package revocation

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// The sample's clock had gone back by two hours, to the start of simulated time, when its node removed
// ada and restricted bob.
func TestClockSampleRepeatsItsRevocations(t *testing.T) {
	base := t.TempDir()
	if err := os.CopyFS(filepath.Join(base, statestore.Folder), os.DirFS("../../../testdata/formats/clock-1")); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		var revoked admit.Deletions
		revoked.Decide(admit.Decided{Room: "office", Subject: "bob", Summary: grant.Summary{Outdated: time.Now().UnixMilli()}})
		time.Sleep(2 * time.Hour)
		log := slog.New(slog.DiscardHandler)
		state, err := statestore.Open(statestore.Options{Base: base, Port: 1, Logger: log})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = state.Close(t.Context()) }()
		early := earlyRevocations{state: state, log: log}
		if err := early.restore(&revoked); err != nil {
			t.Fatal(err)
		}
		now := time.Now().UnixMilli()
		if got := revoked.Until(admit.SubjectKey("office", "ada")); got != now {
			t.Errorf("ada's tokens are revoked up to %d, want %d", got, now)
		}
		if got := revoked.Summary("office", "bob").Outdated; got != now {
			t.Errorf("bob's restriction has the time %d, want %d", got, now)
		}
	})
}
