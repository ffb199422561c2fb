package ingress

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/endpoint"
	"github.com/fjord-media/fjord/sfu"
)

type anyRoom struct{}

func (anyRoom) AddEndpoint(sfu.Endpoint) error { return nil }

func TestStateHasTheProblemOfAStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := openService(t)
		info, err := createIngress(t, s)
		if err != nil {
			t.Fatal(err)
		}
		d, _ := s.definitions.Get(info.IngressId)
		e := &Encoder{definition: d, service: s}
		expect := func(want string) {
			t.Helper()
			time.Sleep(time.Second)
			state := d.describe(s.latest(d.ID)).State
			if got := fmt.Sprint(state.Status, " ", state.Error); got != "ENDPOINT_"+want {
				t.Errorf("%q, want %q", got, want)
			}
		}
		s.noteRefusal(e, errors.New("no room"))
		expect("ERROR no room")
		started, end := s.begin(e, "peer")
		media := endpoint.Func(func(_ context.Context, seat *component.Seat) error {
			problems := component.NewProblems(seat)
			s.noteRefusal(e, errors.New("another encoder"))
			expect("PUBLISHING ")
			problems.Report("codec", errors.New("B-frames"))
			expect("PUBLISHING B-frames")
			problems.Report("codec", nil)
			expect("PUBLISHING ")
			problems.Report("audio", errors.New("MP3"))
			expect("PUBLISHING MP3")
			return nil
		})
		end(component.NewSeat(component.SeatOptions{}).Run(t.Context(), anyRoom{}, e.watched(media, started), nil))
		expect("INACTIVE MP3")
		s.begin(e, "peer")
		s.noteProblem(d.ID, started, "of the replaced stream")
		expect("PUBLISHING ")
	})
}
