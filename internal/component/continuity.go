package component

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// MaxState bounds what a component saves, because every node keeps a copy.
const MaxState = 64 << 10

// MaxOverlap is how long a run may prepare before it calls Seat.TakeOver.
const MaxOverlap = 3 * time.Second

// ErrEnded is the result of SeatOptions.Predecessor if the previous run has reported the component's end.
var ErrEnded = errors.New("the component has ended")

// Saved is what a component has acquired since its first request. It is part of the format state-1.
type Saved struct {
	Origins []string        `json:",omitzero"` // see Seat.Subscribe
	State   json.RawMessage `json:",omitzero"` // see Seat.Save
	// Final says that the run which saved it was suspended, and did nothing afterwards.
	Final bool `json:",omitzero"`
	// Isolated says that an outage has separated the run which saved it from some of its room.
	Isolated bool `json:"-"`
}

// Overlapper is a Kind that must not miss media in a move. Its Run begins while the previous run
// continues on another node, and must call Seat.TakeOver within MaxOverlap. For other kinds, the
// previous run has ended before Run begins.
type Overlapper interface{ Overlaps() }

// continuity connects the runs of one component, which all have its id.
type continuity struct {
	takingOver durable.Mutex // its holder waits for another node; guards the next two
	tookOver   bool
	cutOff     bool

	mu        sync.Mutex
	previous  Saved
	state     json.RawMessage
	suspended bool
	ended     bool
}

// Save records the state from which a later run continues, as JSON. It does not wait for the disk or
// for other nodes, so a run that follows a crash may get an earlier state. What a suspended run saves
// before Run returns does arrive. Each change is replicated: save at most about once a second.
func (s *Seat) Save(state any) {
	text, err := json.Marshal(state)
	if err == nil && len(text) > MaxState {
		err = fmt.Errorf("it has %d bytes, and the limit is %d", len(text), MaxState)
	}
	if err != nil {
		s.log.Error("cannot save the component's state; a restart continues from an earlier one", "error", err)
		return
	}
	if s.meeting != nil {
		s.meeting.save(text)
	} else {
		saveText(s, text)
	}
}

func saveText(s *Seat, text json.RawMessage) {
	c := &s.continuity
	c.mu.Lock()
	changed := !bytes.Equal(c.state, text)
	c.state = text
	c.mu.Unlock()
	if changed && s.options.Changed != nil {
		s.options.Changed()
	}
}

// Restore reads what the previous run has saved, and reports false if there is nothing.
// After TakeOver, it reads that run's last state.
func (s *Seat) Restore(state any) bool {
	text := s.continuity.previousState()
	if s.meeting != nil {
		text = s.meeting.stateIn(text)
	}
	if len(text) == 0 {
		return false
	}
	err := json.Unmarshal(text, state)
	if err != nil {
		s.log.Error("cannot read the component's saved state; it starts from its beginning", "error", err)
	}
	return err == nil
}

func (c *continuity) previousState() json.RawMessage {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.previous.State
}

// Overlapping reports whether the previous run continues until TakeOver.
func (s *Seat) Overlapping() bool { return s.options.Predecessor != nil }

// OverlapsIsolated reports whether the previous run continues, but may lack media that this run receives.
func OverlapsIsolated(s *Seat) bool { return s.Overlapping() && s.options.Previous.Isolated }

// TakeOver suspends the previous run if it continues, and waits for its last state, for a few
// seconds at most. It reports whether that run was suspended in order. If not, it has crashed or is
// cut off by a network partition, and may have done more than it saved. cutOff says that it may lack what this
// run has received meanwhile, because it has not answered or was isolated.
func (s *Seat) TakeOver() (orderly, cutOff bool) {
	c := &s.continuity
	c.takingOver.Lock()
	defer c.takingOver.Unlock()
	if !c.tookOver && s.Overlapping() {
		c.tookOver = true
		c.endPrevious(s)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	return c.previous.Final, c.cutOff
}

// endPrevious is called with c.takingOver held.
func (c *continuity) endPrevious(s *Seat) {
	last, err := s.options.Predecessor()
	if errors.Is(err, ErrEnded) {
		s.Suspend() // so that this run reports no second end
		s.cancel(nil)
		return
	}
	if err != nil {
		c.cutOff = true
		s.log.Warn("the component continues from an earlier state, because its previous node did not hand it over", "error", err)
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if bytes.Equal(c.state, c.previous.State) {
		c.state = last.State
	}
	c.previous, c.cutOff = last, OverlapsIsolated(s) || last.Isolated
}

// Suspend declares that the end of this run is not the end of the component.
func (s *Seat) Suspend() {
	s.continuity.mu.Lock()
	defer s.continuity.mu.Unlock()
	s.continuity.suspended = s.continuity.suspended || !s.continuity.ended
}

// Suspended reports, to a run that ends, whether another run follows: on another node, or after a
// restart. It then saves its state and closes its files, but reports no end.
func (s *Seat) Suspended() bool {
	if s.meeting.hasEnded() { // no run continues it, but the previous one may have reported its end
		return readMeeting(s.continuity.previousState()).After > s.meeting.after
	}

	s.continuity.mu.Lock()
	defer s.continuity.mu.Unlock()
	return s.continuity.suspended
}

// Saved is what the next run gets as SeatOptions.Previous.
func (s *Seat) Saved() Saved {
	origins, c := s.OriginIDs(), &s.continuity
	c.mu.Lock()
	defer c.mu.Unlock()
	return Saved{Origins: origins, State: c.state, Final: c.suspended && c.ended}
}

func (c *continuity) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
}
