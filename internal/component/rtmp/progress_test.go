package rtmp

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/sfu"
)

// offline is a run of a stream with two destinations that never connect. Its script sets their status.
type offline struct {
	Kind
	script func(*stream)
}

func (offline) AddEndpoint(sfu.Endpoint) error { return nil }

func (o offline) Run(ctx context.Context, s *component.Seat, options component.Options) error {
	st := o.newStream(s, options)
	for range 2 {
		st.destinations = append(st.destinations, newDestination(address{shown: "url"}, o.Allow, nil, st.changed))
	}
	s.WatchProblem(func(component.ProblemState) { st.changed() })
	o.script(st)
	st.end(ctx, nil)
	return nil
}

func TestOutagesOfDestinations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reports := make(chan component.Progress, 100)
		var last component.Progress
		expect := func(after time.Duration, want string) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			for len(reports) > 0 {
				last = <-reports
			}
			got := ""
			for _, d := range last.Destinations {
				got += fmt.Sprintf("began=%t failed=%t, ", d.Began != 0, d.Failed != 0)
			}
			if got += last.Problem; got != want || last.Lasting != 0 {
				t.Errorf("%q with %d lasting problems, want %q", got, last.Lasting, want)
			}
		}
		run := func(previous component.Saved, script func(*stream)) component.Saved {
			seat, kind := component.NewSeat(component.SeatOptions{Previous: previous}), offline{Kind{Progress: func(p component.Progress) { reports <- p }}, script}
			if err := seat.Run(t.Context(), kind, kind, component.Options{component.EgressOption: "e"}); err != nil {
				t.Fatal(err)
			}
			return seat.Saved()
		}
		saved := run(component.Saved{}, func(st *stream) {
			st.destinations[0].setStatus(true, nil)
			st.destinations[1].setStatus(false, errors.New("wrong key"))
			expect(29*time.Second, "began=true failed=false, began=false failed=false, url: wrong key")
			expect(time.Second, "began=true failed=false, began=false failed=true, url: wrong key")
			st.destinations[0].setStatus(false, errors.New("closed"))
			expect(30*time.Second, "began=true failed=true, began=false failed=true, url: closed; url: wrong key")
			st.seat.Suspend()
		})
		run(saved, func(st *stream) {
			st.destinations[0].setStatus(true, nil)
			expect(0, "began=true failed=false, began=false failed=true, ")
		})
		expect(0, "began=true failed=false, began=false failed=true, url: closed; url: wrong key")
		if last.Stage != component.Ended || last.Err != nil || !strings.Contains(string(saved.State), "wasLive") {
			t.Errorf("%+v after %s", last, saved.State)
		}
	})
}
