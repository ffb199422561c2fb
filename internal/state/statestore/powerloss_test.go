package statestore

import (
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/powerloss"
)

func TestNewFileSurvivesAPowerLoss(t *testing.T) {
	disk := powerloss.New(t)
	s, err := Open(Options{Base: filepath.Join(disk.Root, "new", "base"), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close(t.Context())
	found, _ := filepath.Glob(filepath.Join(disk.Synced(), "new", "base", Folder, "*.db"))
	if len(found) != 1 || Verify(found[0]) != nil {
		t.Errorf("a power loss leaves %v", found)
	}
}
