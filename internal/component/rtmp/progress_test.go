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
	st := o.newStream(s, component.Decode(options, component.Output{}).Egress)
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

// play runs a script, which can read the latest report, and returns the last one.
func play(t *testing.T, script func(st *stream, latest func() component.Progress)) component.Progress {
	t.Helper()
	reports := make(chan component.Progress, 1000)
	var last component.Progress
	latest := func() component.Progress {
		for synctest.Wait(); len(reports) > 0; {
			last = <-reports
		}
		return last
	}
	kind := offline{Kind{Progress: func(p component.Progress) { reports <- p }}, func(st *stream) { script(st, latest) }}
	if err := component.NewSeat(component.SeatOptions{}).Run(t.Context(), kind, kind, component.Options{component.EgressOption: "e"}); err != nil {
		t.Fatal(err)
	}
	return latest()
}

// connections has a server close some connections after a duration of media each.
func connections(d *destination, count int, each time.Duration) {
	for range count {
		time.Sleep(2 * time.Second)
		d.noteCarried(each)
		time.Sleep(2 * time.Second)
		d.setStatus(false, errClosed)
	}
}

func TestShortConnectionsDoNotEndAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		play(t, func(st *stream, latest func() component.Progress) {
			d := st.destinations[0]
			connections(d, 9, 5*time.Second)
			d.noteCarried(stableTime - time.Second)
			if p := latest(); p.Destinations[0].Failed == 0 || p.Faults[0] == nil {
				t.Errorf("after 32 s of short connections: %+v", p)
			}
			d.noteCarried(stableTime)
			if p := latest(); p.Destinations[0].Failed != 0 || p.Faults[0] != nil {
				t.Errorf("with a stable connection: %+v", p)
			}
			d.setStatus(false, errClosed)
			d.noteCarried(settleTime)
			if p := latest(); !p.Destinations[0].Live || p.Faults[0] != nil {
				t.Errorf("after the break of a stable connection: %+v", p)
			}
		})
	})
}

func TestResultAfterShortConnections(t *testing.T) {
	for name, c := range map[string]struct {
		closed      int
		each        time.Duration
		live, fails bool
	}{
		"short and healthy": {live: true},
		"wrong key":         {closed: 2, each: 2 * time.Second, fails: true},
		"accepted":          {closed: 2, each: 4 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			last := play(t, func(st *stream, _ func() component.Progress) {
				connections(st.destinations[0], c.closed, c.each)
				st.destinations[0].noteCarried(settleTime)
				if err := st.awaitFirst(t.Context()); (err != nil) != c.fails {
					t.Errorf("%s, after %s: %v", name, firstWait, err)
				}
			})
			if d := last.Destinations[0]; (last.Err != nil) != c.fails || last.NoMedia || d.Live != c.live || d.Began == 0 || c.fails && d.Failed != d.Began {
				t.Errorf("%s: %+v", name, last)
			}
		})
	}
}

func TestConnectionThatIsYoungAtTheDeadlineMayLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		last := play(t, func(st *stream, _ func() component.Progress) {
			d := st.destinations[0]
			connections(d, 1, 2*time.Second)
			st.firstWait = 5 * time.Second
			d.noteCarried(settleTime)
			time.AfterFunc(st.firstWait+time.Second, func() { d.noteCarried(acceptTime) })
			if err := st.awaitFirst(t.Context()); err != nil {
				t.Error(err)
			}
		})
		if last.Err != nil || !last.Destinations[0].Live || last.Faults[0] != nil {
			t.Errorf("a stop before the connection is stable reports %+v", last)
		}
	})
}

func TestReportsOfAStreamThatIsNeverLive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d *destination
		var afterEnd func() component.Progress
		last := play(t, func(st *stream, latest func() component.Progress) {
			d, afterEnd = st.destinations[0], latest
			d.noteCarried(settleTime - time.Millisecond)
			d.setStatus(false, errClosed)
			time.Sleep(component.LastingProblem)
			if p := latest(); p.Stage != component.Starting || p.Destinations[0].Failed != 0 {
				t.Errorf("after a connection that ended before settleTime: %+v", p)
			}
		})
		if last.Stage != component.Ended || !last.NoMedia {
			t.Errorf("at its end: %+v", last)
		}
		d.noteCarried(stableTime)
		if p := afterEnd(); p.Stage != component.Ended {
			t.Errorf("a connection after its end reports %+v", p)
		}
	})
}

func TestReportsOfALastingOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		last := play(t, func(st *stream, latest func() component.Progress) {
			d := st.destinations[0]
			connections(d, 1, acceptTime)
			time.Sleep(component.LastingProblem - time.Second)
			d.noteCarried(settleTime)
			time.Sleep(2 * time.Second)
			if p := latest(); p.Destinations[0].Failed != 0 {
				t.Errorf("while a connection may still end it: %+v", p)
			}
			d.setStatus(false, errClosed)
			d.noteCarried(acceptTime)
		})
		if d := last.Destinations[0]; d.Failed == 0 || d.Live || last.Faults[0] == nil {
			t.Errorf("a stop before the next connection is stable reports %+v", last)
		}
	})
}

func TestReportsOfARefusalBesideAYoungConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		last := play(t, func(st *stream, _ func() component.Progress) {
			connections(st.destinations[0], 1, settleTime)
			st.destinations[1].noteCarried(settleTime)
		})
		if last.Err != nil || !last.Destinations[1].Live {
			t.Errorf("%+v", last)
		}
	})
}

func TestReportsOfAMoveBeforeAcceptance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		run := func(previous component.Saved, script func(*stream)) (component.Saved, component.Progress) {
			var last component.Progress
			seat, kind := component.NewSeat(component.SeatOptions{Previous: previous}), offline{Kind{Progress: func(p component.Progress) { last = p }}, script}
			if err := seat.Run(t.Context(), kind, kind, component.Options{component.EgressOption: "e"}); err != nil {
				t.Fatal(err)
			}
			return seat.Saved(), last
		}
		saved, last := run(component.Saved{}, func(st *stream) {
			st.destinations[0].noteCarried(settleTime)
			st.seat.Suspend()
		})
		if last.Stage != component.Active {
			t.Errorf("the first node reports %+v", last)
		}
		if _, last = run(saved, func(*stream) {}); last.Stage != component.Ended || last.Err != nil {
			t.Errorf("no server has refused it, but a stop on the second node reports %+v", last)
		}
	})
}
