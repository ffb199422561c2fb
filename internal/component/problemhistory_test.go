package component_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

func TestProblemHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seat := component.NewSeat(component.SeatOptions{})
		video, audio := component.NewProblems(seat), component.NewProblems(seat)
		video.Report("cpu", errors.New("slow"))
		time.Sleep(component.LastingProblem / 2)
		video.Update("cpu", errors.New("slower"))
		audio.Report("track", errors.New("damaged"))
		time.Sleep(component.LastingProblem / 2)
		if got := seat.Problem(); got.Current != "damaged; slower" || !slices.Equal(got.Lasting, []string{"cpu"}) {
			t.Errorf("%+v", got)
		}
		video.Clear()
		seat.NoteLoss("end", errors.New("cut"))
		if got := seat.Problem(); got.Current != "damaged" || got.Lasting != nil || got.Past != "cut; damaged; slower" {
			t.Errorf("%+v", got)
		}
		for i := range 1000 {
			seat.NoteLoss(fmt.Sprint(i), fmt.Errorf("loss %d", i))
		}
		if past := seat.Problem().Past; len(past) > 500 || !strings.Contains(past, "slower") || !strings.Contains(past, "further problems") {
			t.Error(past)
		}
	})
}
