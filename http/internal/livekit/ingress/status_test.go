package ingress

import (
	"context"
	"errors"
	"fmt"
	"strings"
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
		e.NoteRefusal(errors.New("no room"))
		expect("ERROR the encoder cannot join the room: no room")
		started, end := s.begin(e, "peer")
		media := endpoint.Func(func(_ context.Context, seat *component.Seat) error {
			problems := component.NewProblems(seat)
			e.NoteRefusal(errors.New("another encoder"))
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

func TestRefusalDoesNotHideAStreamOfAnotherNode(t *testing.T) {
	for _, earlierStream := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, _ := openService(t)
			e := &Encoder{ID: "IN_1", service: s}
			if earlierStream {
				_, end := s.begin(e, "peer")
				end(nil)
			}
			elsewhere := stream{Ingress: e.ID, Peer: "peer", Started: time.Now().UnixNano() + 1}
			time.Sleep(time.Second)
			for _, cause := range []string{"first", "second"} {
				e.NoteRefusal(errors.New(cause))
				if state := e.describe(s.latest(e.ID)).State; !strings.HasSuffix(state.Error, cause) || state.StartedAt < time.Now().UnixNano() {
					t.Errorf("after the %s refusal: %v", cause, state)
				}
			}
			s.streams.Put(elsewhere)
			if got := s.latest(e.ID); got != elsewhere {
				t.Errorf("%+v", got)
			}
		})
	}
}
