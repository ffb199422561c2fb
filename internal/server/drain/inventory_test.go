package drain

import (
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/wire/overview"
)

func TestInventoryIsOrderedByKind(t *testing.T) {
	want := []string{
		overview.UnsharedKey, overview.UnsharedEvents, overview.UnsharedRecord, overview.UnsharedUpload, overview.UnsharedNotification,
		overview.UnsharedRoom, overview.UnsharedStream, overview.UnsharedSource, overview.UnsharedRecording,
	}
	got := []string{want[0], want[2], want[1], want[3], want[4], want[6], want[7], want[8], want[5]} // as the subsystems list them
	slices.SortStableFunc(got, func(a, b string) int { return placeInList(a) - placeInList(b) })
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
