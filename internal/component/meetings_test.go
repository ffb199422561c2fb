package component_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// meetingLog is a kind that passes on the endpoint of each meeting. It learns of an end before it begins.
type meetingLog struct {
	end   int64
	seats chan *component.Seat
	ended chan string
}

func newMeetingLog(end int64) meetingLog {
	return meetingLog{end, make(chan *component.Seat, 4), make(chan string, 4)}
}

func (meetingLog) Check(component.Options) (map[string]any, error) { return nil, nil }

func (k meetingLog) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	s.NoteEnd(k.end)
	return component.ByMeeting{Write: func(ctx context.Context, s *component.Seat, _ component.Options) error {
		k.seats <- s
		<-ctx.Done()

		tracks, _ := s.Tracks()
		s.Save(map[string]string{"last": s.Output.ID})
		k.ended <- fmt.Sprint(s.Output.ID, " with ", len(tracks))
		return nil
	}}.Run(ctx, s, o)
}

func TestEncoderContinuesInTheNextMeeting(t *testing.T) {
	t.Parallel()
	room, kind := seatlab.NewRoom(t), newMeetingLog(0)
	encoder, c := room.NewSource("encoder"), room.Start("c", kind, nil)
	wait.Receive(t, "the first meeting", kind.seats).NoteLoss("video", errors.New("of the first guest"))

	ended := time.Now()
	c.Seat.NoteEnd(7)
	if got := wait.Receive(t, "its end", kind.ended); got != "c with 2" {
		t.Error(got)
	}
	wait.For(t, "the end is saved, and nothing of the first meeting", func() bool { return string(c.Seat.Saved().State) == `{"meeting":{"after":7}}` })

	var at time.Duration
	wait.For(t, "the next meeting begins", func() bool {
		encoder.Audio(at, at+time.Millisecond)
		at += 20 * time.Millisecond
		return len(kind.seats) > 0
	})
	next := <-kind.seats
	if next.Output.ID != "c_after_7" || next.Output.Began.Sub(ended) < component.LeaveTime || next.Problem().Past != "" || next.Restore(&struct{}{}) {
		t.Errorf("%+v after an end at %s, with the problem %q", next.Output, ended, next.Problem().Past)
	}
}

func TestStoredMeetingContinues(t *testing.T) {
	t.Parallel()
	var sample struct {
		Attributes            map[string]string
		First, Between, Later json.RawMessage
	}
	text, err := os.ReadFile("../../testdata/formats/by-meeting-1/state.json")
	if err = errors.Join(err, json.Unmarshal(text, &sample)); err != nil {
		t.Fatal(err)
	}
	end := roomattr.LastEnd(sample.Attributes)
	if end.Of("other") != 0 {
		t.Error("a later component has the end too")
	}

	const second = "c_after_1799575260000000"
	for name, c := range map[string]struct {
		saved          json.RawMessage
		completes, id  string
		restoresAState bool
	}{
		"an end before any track": {saved: sample.First, id: "c", restoresAState: true},
		"between two meetings":    {saved: sample.Between, id: second},
		"in a later meeting":      {saved: sample.Later, id: second, restoresAState: true},
		"an end without a run":    {saved: json.RawMessage(`{"recorded":true}`), completes: "c with 0", id: second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			room, kind := seatlab.NewRoom(t), newMeetingLog(end.Of("c"))
			guest := room.NewSource("guest")
			room.StartWith(component.SeatOptions{ID: "c", Previous: component.Saved{State: c.saved}}, kind, nil)
			if c.completes != "" {
				if got := wait.Receive(t, "the first meeting ends", kind.ended); got != c.completes {
					t.Errorf("it has the next meeting's tracks: %s", got)
				}
				<-kind.seats
			}

			var at time.Duration
			wait.For(t, "a meeting is written", func() bool {
				guest.Audio(at, at+time.Millisecond)
				at += 20 * time.Millisecond
				return len(kind.seats) > 0
			})
			var state struct{ Recorded bool }
			s := <-kind.seats
			if s.Restore(&state); s.Output.ID != c.id || state.Recorded != c.restoresAState || len(kind.ended) > 0 {
				t.Errorf("%+v has the state %+v", s.Output, state)
			}
		})
	}
}
