package component

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/wire/mediaload"
	"github.com/fjord-media/fjord/sfu"
)

// SeatOptions say whose seat it is.
type SeatOptions struct {
	Room   string // id
	ID     string
	Type   sfu.EndpointType
	Manual bool                         // it takes only the tracks of those that Subscribe names
	Set    func(property string, v any) // shown by the room from now on
	Tell   func(Event)
	Call   func(CallStatus) // gets each state of a phone call
	Logger *slog.Logger
	// Webhook is what Seat.Webhook returns.
	Webhook string
	// Lives is Seat.Lives; nil: the endpoint is in no room with a record.
	Lives func() []int64

	Selection *Selection // replaces Manual; nil: there is none
	Restored  bool       // the component has run before, also if it has saved nothing
	// Requested is from when on an output should have the room's tracks; zero: it continues an earlier run.
	Requested time.Time

	Previous Saved  // of the component's previous run
	Changed  func() // Seat.Saved has changed
	// Predecessor suspends the previous run, and returns what it saved last; nil: it has ended.
	Predecessor func() (Saved, error)
}

// Seat is a component's place in a room.
type Seat struct {
	Selector *Selector // nil without a Selection; it never changes
	// Lives tell the room from others with its id: its present life, and then those that have merged into it. The
	// call does not block, and also works after the room's end. The caller must not change the result.
	Lives func() []int64
	// Output is what the files belong to.
	Output OutputName
	*membership

	options SeatOptions
	log     *slog.Logger
	group   *run.Group
	cancel  context.CancelCauseFunc

	calls  chan Call
	hungUp chan struct{}
	hangUp sync.Once
	call   callState

	problem *problemProperty
	meeting *meetingRun // nil unless ByMeeting has made it

	// guarded by mu
	joined int64 // when, by Now
	began  beginning
}

// membership is what a component's endpoint shares with those of its meetings, see ByMeeting.
type membership struct {
	continuity continuity
	rules      peerRules

	mu        sync.Mutex
	member    *sfu.Member
	lastEnd   int64 // see NoteEnd
	others    map[string]sfu.EndpointInfo
	clocks    map[clockKey]*sharedClock
	tracks    []*sfu.Track // of the others, in the order of their coming
	published map[sfu.Kind]int
	origins   map[string]bool
	sorted    []string        // the keys of origins, unless that has grown since
	withheld  map[string]bool // endpoints whose tracks wait for a permission
	changed   chan struct{}   // closed when the tracks have changed
}

// Room is a room's media, as seats need it.
type Room interface{ AddEndpoint(sfu.Endpoint) error }

// NewSeat makes a place that is not in a room yet.
func NewSeat(o SeatOptions) *Seat {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Lives == nil {
		o.Lives = func() []int64 { return nil }
	}
	s := &Seat{
		options: o, log: o.Logger, calls: make(chan Call, 1), hungUp: make(chan struct{}), problem: &problemProperty{},
		Selector: newSelector(o.Selection, o.Restored), Lives: o.Lives, Output: OutputName{ID: o.ID},
	}
	s.membership = &membership{
		origins: map[string]bool{}, withheld: map[string]bool{}, others: map[string]sfu.EndpointInfo{}, clocks: map[clockKey]*sharedClock{},
		changed: make(chan struct{}), published: map[sfu.Kind]int{}, continuity: continuity{previous: o.Previous, state: o.Previous.State},
	}
	s.Subscribe(o.Previous.Origins)
	return s
}

// Run has a component take its seat, and returns when it and all it has begun have ended:
// nil if it finished or was told to end. Its tracks are gone from the room then.
func (s *Seat) Run(ctx context.Context, room Room, k Kind, o Options) error {
	ctx = s.begin(ctx)
	defer s.cancel(nil)
	defer func() { s.endCalls(context.Cause(ctx)) }()
	defer s.continuity.end()
	defer s.TakeOver() // the previous node waits for it
	if _, overlaps := unwrap(k).(Overlapper); !overlaps && s.Overlapping() {
		s.TakeOver()
	}
	if err := room.AddEndpoint(s); err != nil {
		return err
	}
	showSecretProblem(s, o)
	if c := s.Selector; c != nil && (c.Participant != "" || c.EndsWithTracks) {
		s.Go("source", func(ctx context.Context) error { return c.endWithSource(ctx, s) })
	}

	s.work(ctx, func(ctx context.Context) error { return k.Run(ctx, s, o) })
	s.Leave()
	return Failure(ctx)
}

func showSecretProblem(s *Seat, o Options) {
	if problem := o.SecretProblem(); problem != nil { // its files are whole, and are uploaded when the key is back
		NewProblems(s).Report("secret", DelayError{problem})
	}
}

// begin returns the context that Crash ends. It precedes Go.
func (s *Seat) begin(ctx context.Context) context.Context {
	ctx, s.cancel = context.WithCancelCause(ctx)
	s.group = run.NewGroup(ctx, string(s.options.Type), s.log).OwnedBy(s.Crash)
	return ctx
}

// work returns when a function and all that it has begun have ended.
func (s *Seat) work(ctx context.Context, do func(context.Context) error) {
	runKind := func(ctx context.Context) error {
		err := do(ctx)
		if err == nil {
			s.cancel(nil) // the rest ends with it
		}
		return err
	}
	if !s.Go("run", runKind) { // it was stopped before it began, and must still report its end
		s.Guard("run", func() { _ = runKind(ctx) })
	}

	_ = s.group.Wait(context.WithoutCancel(ctx)) // who waits for this decides how long
	s.group.Stop()
}

// Failure is the argument of Seat.Crash if that has ended the context of a component, and otherwise nil.
func Failure(ctx context.Context) error {
	if crash, ok := errors.AsType[*crashError](context.Cause(ctx)); ok {
		return crash.err
	}
	return nil
}

// crashError is why a component ended.
type crashError struct{ err error }

func (e *crashError) Error() string { return e.err.Error() }

// Go runs part of the component on a goroutine of its own. Its failure ends the component.
// It reports false when that is over already.
func (s *Seat) Go(name string, fn func(context.Context) error) bool {
	return s.group.Go(name, func(ctx context.Context) error {
		err := run.Try(name, func() error { return fn(ctx) })
		if err != nil && ctx.Err() == nil {
			s.Crash(err)
		}
		return err
	})
}

// GoAwaited is Seat.Go. Its result waits for the goroutine.
func GoAwaited(s *Seat, name string, do func() error) (await func()) {
	done := make(chan struct{})
	if !s.Go(name, func(context.Context) error { defer close(done); return do() }) {
		close(done)
	}
	return func() { <-done }
}

// Guard is for functions that a library calls: a panic in them ends the component, not the
// program.
func (s *Seat) Guard(name string, fn func()) {
	if err := run.Try(name, func() error { fn(); return nil }); err != nil {
		run.Log(s.log, err)
		s.Crash(err)
	}
}

// Crash ends the component.
func (s *Seat) Crash(err error) { s.cancel(&crashError{err}) }

// Leave takes the component out of the room with all its tracks. Run does it at its end.
func (s *Seat) Leave() {
	s.mu.Lock()
	member := s.member
	s.member = nil
	s.mu.Unlock()
	switch {
	case member == nil:
	case s.Suspended():
		member.Retire()
	default:
		member.Leave()
	}
}

// Now is the node's monotonic time in nanoseconds, by which media is sampled.
func (s *Seat) Now() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.member == nil {
		return 0 // it has left
	}
	return s.member.Now()
}

// Lateness is that of the node. It is nil once the component has left.
func (s *Seat) Lateness() *mediaload.Lateness {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.member == nil {
		return nil
	}
	return s.member.LateAudio
}

// ID is the component's.
func (s *Seat) ID() string { return s.options.ID }

// Room is the room's id.
func (s *Seat) Room() string { return s.options.Room }

// Webhook identifies the room's webhook, or is "" if the room has none. It stays valid after the
// room and the process have ended, and it may contain credentials.
func (s *Seat) Webhook() string { return s.options.Webhook }

// Log is where the component tells operators what they should know.
func (s *Seat) Log() *slog.Logger { return s.log }

// Set changes a property that the room shows; nil takes it away.
func (s *Seat) Set(property string, v any) {
	if s.options.Set != nil {
		s.options.Set(property, v)
	}
}

// Tell tells the room's owner.
func (s *Seat) Tell(e Event) {
	if s.options.Tell != nil {
		s.options.Tell(e)
	}
}

// Publish announces a track. Without an id it gets one in Fishjam's format, the same in every run.
func (s *Seat) Publish(c sfu.TrackConfig) (*sfu.Feed, error) {
	s.mu.Lock()
	member := s.member
	s.published[c.Kind]++
	number := s.published[c.Kind]
	s.mu.Unlock()
	sum := sha256.Sum256(fmt.Append(nil, s.options.ID, c.Kind, number))
	if member == nil {
		return nil, fmt.Errorf("publish as %s: %w", s.options.ID, sfu.ErrClosed)
	}
	if c.ID == "" {
		c.ID = fmt.Sprintf("%X", sum[:8])
	}
	return s.rules.publish(member, c)
}

// Tracks are those of others that the component takes, in the order of their coming. The
// channel is closed once that is no longer true. A track with a Refusal shows in "problem" instead.
func (s *Seat) Tracks() (now []*sfu.Track, changed <-chan struct{}) {
	s.problem.mu.Lock()
	defer s.problem.mu.Unlock()
	now, changed = s.subscribed()
	return s.problem.admit(s, now), changed
}

// AwaitTrack returns when Seat.Tracks has one. It reports false if ctx is done before.
func AwaitTrack(ctx context.Context, s *Seat) bool {
	for {
		tracks, changed := s.Tracks()
		if len(tracks) > 0 {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		}
	}
}

func (s *Seat) subscribed() (now []*sfu.Track, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.tracks {
		wanted := !s.options.Manual || s.origins[t.Owner()]
		if s.Selector != nil {
			_, wanted = s.Selector.lookUp(t)
		}
		if wanted && s.rules.allows(t) && s.meeting.has(t) {
			now = append(now, t)
		}
	}
	return now, s.changed
}

// Identity is that of a peer which is in the room.
func (s *Seat) Identity(origin string) sfu.Identity {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.others[origin].Identity
}

// IsParticipant reports whether an origin is in the room, and is not a component such as a file or a camera.
func (s *Seat) IsParticipant(origin string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.others[origin].Type == sfu.TypeWebRTC
}

// Withheld reports whether an origin of the component has lost a track to a permission, and has
// neither published since nor left. The channel of Tracks is closed when that changes.
func (s *Seat) Withheld() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.withheld {
		if !s.options.Manual || s.origins[id] {
			return true
		}
	}
	return false
}

// Manual reports whether the component takes only what it is told to.
func (s *Seat) Manual() bool { return s.options.Manual }

// Subscribe has a manual component take all tracks, also later ones, of peers and
// components.
func (s *Seat) Subscribe(origins []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range origins {
		s.origins[id] = true
	}
	s.change()
}

// Origins counts those that Subscribe has named.
func (s *Seat) Origins() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.origins)
}

// OriginIDs lists those that Subscribe was given, sorted.
func (s *Seat) OriginIDs() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	// The room asks at every change of any of its components.
	if len(s.sorted) != len(s.origins) {
		s.sorted = slices.Sorted(maps.Keys(s.origins))
	}
	return slices.Clone(s.sorted)
}

// change announces one; m.mu is held.
func (m *membership) change() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// Info implements sfu.Endpoint.
func (s *Seat) Info() sfu.EndpointInfo {
	return sfu.EndpointInfo{ID: s.options.ID, Type: s.options.Type}
}

// Notify implements sfu.Endpoint.
func (s *Seat) Notify(n sfu.Notice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch n := n.(type) {
	case sfu.Joined:
		s.member, s.joined, s.began.joined = n.Member, n.Member.Now(), time.Now()
		for _, o := range n.Others {
			s.tracks, s.others[o.ID] = append(s.tracks, o.Tracks...), o.EndpointInfo
		}
	case sfu.EndpointAdded:
		s.others[n.Endpoint.ID] = n.Endpoint
	case sfu.EndpointUpdated:
		if s.others[n.Endpoint.ID] = n.Endpoint; s.Selector == nil {
			return
		}
	case sfu.TracksPublished:
		s.tracks = append(s.tracks, n.Tracks...)
		delete(s.withheld, n.Endpoint)
	case sfu.TracksUnpublished:
		if s.forget(n.Tracks); n.Withheld {
			s.withheld[n.Endpoint] = true
		}
	case sfu.EndpointRemoved:
		s.forget(n.Tracks)
		delete(s.withheld, n.ID)
		delete(s.others, n.ID)
	case sfu.TrackUpdated, sfu.AudienceChanged, sfu.EndpointDeparted:
	default:
		return
	}
	if s.Selector != nil {
		s.Selector.update(n, s.tracks, s.others)
	}
	s.change()
}

func (m *membership) forget(gone []*sfu.Track) {
	m.tracks = slices.DeleteFunc(m.tracks, func(t *sfu.Track) bool { return slices.Contains(gone, t) })
}

// Evicted implements sfu.Endpoint: the room is over.
func (s *Seat) Evicted(error) { s.cancel(nil) }
