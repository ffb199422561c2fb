package component_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

// TestProblems: the room receives each change once, however fast a source alternates.
func TestProblems(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shown []any
		p := component.NewProblems(component.NewSeat(component.SeatOptions{Set: func(_ string, v any) { shown = append(shown, v) }}))
		for range 1000 {
			p.Report("video", errors.New("bad video"))
			p.Report("video", nil)
		}
		p.Report("audio", errors.New("bad audio"))
		time.Sleep(time.Second)
		p.Report("video", nil)
		p.Disconnected(errors.New("refused"))
		p.Report(component.Connection, nil)
		if want := []any{"bad video", "bad audio; bad video", "bad audio", "refused", nil}; !slices.Equal(shown, want) {
			t.Errorf("%q, want %q", shown, want)
		}
	})
}
