package roommix

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

// watcher is a mix that keeps its problems.
type watcher struct {
	component.Kind
	during, after component.ProblemState
}

func (w *watcher) Run(ctx context.Context, s *component.Seat, _ component.Options) error {
	ctx, cancel := context.WithTimeout(ctx, 6*time.Second)
	defer cancel()
	_ = Mix(ctx, s, Stream(Paced), func([]byte, int64) error {
		if w.after = s.Problem(); w.after.Current != "" {
			w.during = w.after
		}
		return nil
	})
	return nil
}

func TestUndecodableAudioIsAProblem(t *testing.T) {
	packets := slices.Concat(slices.Repeat([][]byte{{0xff, 0xff, 0xff}}, 2*audibleLoss), scale(t, 3*time.Second))
	simulate(t, func(l *lab) {
		l.speak("ann", packets, clean)
		w := &watcher{}
		if err := component.NewSeat(component.SeatOptions{ID: "mix"}).Run(l.Context(), l.room, w, nil); err != nil {
			l.Fatal(err)
		}
		if !strings.HasPrefix(w.during.Current, "audio of ann is left out: it cannot be decoded") || w.after.Current != "" || w.after.Past != w.during.Current {
			l.Errorf("%+v, and then %+v", w.during, w.after)
		}
	})
}
