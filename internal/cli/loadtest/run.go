package loadtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/transport/v5"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/cli/mediaclient"
)

const (
	joinLimit = 40 * time.Second // for each client
	flowLimit = 20 * time.Second // until all have everything, after the last has joined
	leaveWait = 15 * time.Second
)

// Run puts a load on a server, step by step, and returns what was measured at each.
// progress gets the state about once a second and each step when it ends. A step that the
// server cannot carry is the last. When ctx ends, so does the test: what was measured
// until then is returned with the error.
func Run(ctx context.Context, s Server, l Load, progress func(Step)) ([]Step, error) {
	t, err := begin(ctx, s, l, progress)
	if err != nil {
		return nil, err
	}
	defer t.end()
	var steps []Step
	for _, people := range t.load.People {
		step, err := t.step(ctx, people)
		if err != nil {
			return steps, err
		}
		steps = append(steps, step)
		if step.Overloaded {
			break
		}
	}
	return steps, nil
}

// begin connects the publishers. Unless it fails, the caller must end the test.
func begin(ctx context.Context, s Server, l Load, progress func(Step)) (*test, error) {
	l, err := l.complete()
	if err != nil {
		return nil, err
	}
	t := &test{server: s, load: l, progress: progress, began: time.Now(), name: time.Now().Format("150405"), tasks: run.NewGroup(ctx, "loadtest", nil)}
	t.empty, _ = s.Usage(ctx)
	if err := t.join(ctx, t.publishers()); err != nil {
		t.end()
		return nil, err
	}
	return t, nil
}

// test is a run under way.
type test struct {
	server   Server
	load     Load
	progress func(Step)
	began    time.Time
	name     string // of its rooms
	tasks    *run.Group
	empty    Usage // before anybody had joined

	delays, first histogram
	audioDelays   histogram

	mu       sync.Mutex
	feedback Feedback
	leave    []func()
	sources  [][]*mediaclient.Source // by room
	viewers  [][]*viewer
	people   int // in each room, who watch
}

// seat is a place that somebody takes.
type seat struct {
	room               int
	name               string
	publishes, watches bool
	serial             int // among the subscribers; it selects and seeds the loss
}

func (t *test) publishers() (list []seat) {
	for room := range t.load.Rooms {
		for i := range t.load.Publishers {
			list = append(list, seat{room: room, name: fmt.Sprintf("camera-%d-%d", room, i), publishes: true})
		}
	}
	return list
}

// join takes places, a few at once.
func (t *test) join(ctx context.Context, seats []seat) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var all sync.WaitGroup
	places := make(chan struct{}, t.load.Joins)
	for _, s := range seats {
		select {
		case places <- struct{}{}:
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			break
		}
		all.Go(func() {
			defer func() { <-places }()
			if err := t.seat(ctx, s); err != nil {
				cancel(err)
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

func (t *test) seat(ctx context.Context, s seat) error {
	ctx, cancel := context.WithTimeout(ctx, joinLimit)
	defer cancel()
	v := t.newViewer(s.serial)
	p := Person{Room: fmt.Sprintf("loadtest-%s-%d", t.name, s.room), Name: s.name, Watches: s.watches, Client: mediaclient.Options{Relay: t.load.Relay, Take: v.take}}
	if t.load.Simulcast {
		p.Client.Variant = "h"
	}
	if s.publishes {
		p.Sources = t.load.sources(s.name)
	}
	if err := t.equip(&p.Client, v); err != nil {
		return err
	}
	leave, err := t.server.Join(ctx, p)
	if err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.leave = append(t.leave, leave)
	for len(t.viewers) <= s.room {
		t.viewers, t.sources = append(t.viewers, nil), append(t.sources, nil)
	}
	t.sources[s.room] = append(t.sources[s.room], p.Sources...)
	if s.watches {
		v.own = p.Sources
		t.viewers[s.room] = append(t.viewers[s.room], v)
	}
	return nil
}

// equip gives a client its sockets.
func (t *test) equip(o *mediaclient.Options, v *viewer) error {
	o.Silent, o.CongestionFeedback, o.Connection = true, t.load.Feedback, v.connect
	n, err := newNetwork(func(conn *net.UDPConn) (transport.UDPConn, error) { return newTap(conn, v) })
	if err != nil {
		return err
	}
	o.Setting = func(s *webrtc.SettingEngine) {
		s.SetNet(n)
		s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled) // there is no name to find
	}
	return nil
}

// fill adds participants until each room has that many, and waits for their media to settle.
func (t *test) fill(ctx context.Context, people int) error {
	var seats []seat
	for i := t.people; i < people; i++ {
		for room := range t.load.Rooms {
			seats = append(seats, seat{room: room, name: fmt.Sprintf("viewer-%d-%d", room, i), publishes: t.load.Meeting, watches: true, serial: i*t.load.Rooms + room})
		}
	}
	joined := t.watch(ctx, people)
	err := t.join(ctx, seats)
	joined()
	if err != nil {
		return err
	}
	t.people = people
	t.expectAll()
	t.flow(ctx)
	return pause(ctx, t.load.Settle)
}

// expectAll has each viewer expect the sources of all others in its room.
func (t *test) expectAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for room, viewers := range t.viewers {
		for _, v := range viewers {
			v.wanted = slices.DeleteFunc(slices.Clone(t.sources[room]), func(s *mediaclient.Source) bool { return slices.Contains(v.own, s) })
		}
	}
}

// step has so many people in each room, and measures.
func (t *test) step(ctx context.Context, people int) (Step, error) {
	if err := t.fill(ctx, people); err != nil {
		return Step{}, err
	}
	before := t.snapshot(ctx)
	for left := t.load.Window; left > 0; left -= time.Second {
		if err := pause(ctx, min(left, time.Second)); err != nil {
			return Step{}, err
		}
		if left > time.Second {
			t.progress(t.between(before, t.snapshot(ctx), true))
		}
	}
	done := t.between(before, t.snapshot(ctx), false)
	t.progress(done)
	return done, nil
}

// watch tells once a second how many have joined, until stop is called.
func (t *test) watch(ctx context.Context, people int) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	t.tasks.Go("watch", func(context.Context) error {
		defer close(ended)
		for pause(ctx, time.Second) == nil {
			t.mu.Lock()
			n := 0
			for _, room := range t.viewers {
				n += len(room)
			}
			t.mu.Unlock()
			t.progress(Step{Joining: true, People: people * t.load.Rooms, Joined: n})
		}
		return nil
	})
	return func() { cancel(); <-ended }
}

// flow waits until all get all tracks at the top layer, but not indefinitely: an overloaded server
// never gets there.
func (t *test) flow(ctx context.Context) {
	want := int64(t.load.expected(t.people))
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(t.load.RampUp, flowLimit))
	defer cancel()
	for pause(ctx, 100*time.Millisecond) == nil {
		if t.least() >= want {
			return
		}
	}
}

// least is how many tracks the person gets who gets the fewest.
func (t *test) least() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := int64(1 << 40)
	for _, room := range t.viewers {
		for _, v := range room {
			n = min(n, v.flowing())
		}
	}
	return n
}

func (t *test) end() {
	t.tasks.Stop()
	t.mu.Lock()
	leave := t.leave
	t.mu.Unlock()
	left := make(chan struct{})
	var all, last sync.WaitGroup
	for _, l := range leave {
		all.Go(l)
	}
	last.Go(func() {
		all.Wait()
		close(left)
	})
	select {
	case <-left:
	case <-time.After(leaveWait):
	}
}

// errStopped is the end of a test before its time.
var errStopped = errors.New("stopped")

func pause(ctx context.Context, d time.Duration) error {
	if !run.Sleep(ctx, d) {
		return fmt.Errorf("%w: %w", errStopped, context.Cause(ctx))
	}
	return nil
}
