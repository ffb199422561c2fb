// Package allocator divides a subscriber's video budget among its video tracks. It reads no
// clock: times are monotonic nanoseconds that the caller passes.
//
// As the budget falls, a camera goes to half its frame rate, and then to the next resolution. At the lowest, it
// loses more frames and then pauses. A screen share loses frame rate and then resolution if it has such layers.
// It is then delayed, pauses below 100 kbit/s, and resumes from leastScreen.
package allocator

// Priority orders the tracks of a subscriber. Audio is not allocated: the caller subtracts it
// from the budget first.
type Priority int

// Priorities, highest first.
const (
	Screen Priority = iota
	Speaker
	Other
)

// Paused is the step of a track that gets no video.
const Paused = -1

// Track is one video track of a subscriber.
type Track struct {
	Priority Priority
	// Steps are the bitrates at which the track can be sent, ascending, in bit/s. The last one
	// is the subscriber's target. There is at least one.
	Steps []int
	// Base is the step of the lowest resolution at its full frame rate.
	Base int
	// Current is the step that is sent now, or Paused.
	Current int
	// Barred is how many of the highest steps must not be granted at present.
	Barred int
	// Granted is the result: a step, or Paused.
	Granted int

	delayed bool // its lowest step is granted although it does not fit
}

// Hysteresis, in percent of the budget.
const (
	// A step up must leave room for the bitrate to vary.
	upgradeShare = 92
	// The estimate is below the link's capacity, so a step that is sent may exceed it a little.
	holdShare = 105
	// A pause costs far more than a short queue.
	keepShare = 115
)

// leastScreen is the bitrate at which a slide still arrives within a few seconds.
const leastScreen = 200_000

// Rate is the bitrate of the granted step.
func (t *Track) Rate() int {
	if t.Granted == Paused {
		return 0
	}
	return t.Steps[t.Granted]
}

func (t *Track) top() int { return len(t.Steps) - 1 }

// Allocate sets Granted of each track and returns their total bitrate. Screen shares are served
// in full first. Then the speaker gets its base step, the other cameras get theirs, and the rest
// of the budget raises the speaker and then the others. Tracks of one priority rise in turns.
func Allocate(budget int, tracks []Track) (total int) {
	for i := range tracks {
		tracks[i].Granted, tracks[i].delayed = Paused, false
	}
	a := allocation{budget: budget, tracks: tracks}
	base := func(t *Track) int { return t.Base }
	a.raise(Screen, (*Track).top)
	a.delayScreen()
	a.raise(Speaker, base)
	a.raise(Other, base)
	a.raise(Speaker, (*Track).top)
	a.raise(Other, (*Track).top)
	return a.spent
}

// Reserve returns the budget less a percentage, or all of it if the rest would pause a video.
func Reserve(budget, percent int, tracks []Track) int {
	rest := budget - budget/100*percent
	Allocate(rest, tracks)
	for i := range tracks {
		if tracks[i].Granted == Paused && tracks[i].Current != Paused {
			return budget
		}
	}
	return rest
}

type allocation struct {
	budget, spent int
	tracks        []Track
}

// delayScreen gives the rest of the budget to the first screen share of which no step fits. The
// pacer then delays its frames.
func (a *allocation) delayScreen() {
	for i := range a.tracks {
		t := &a.tracks[i]
		if t.Priority != Screen || t.Granted != Paused {
			continue
		}
		if rest := a.budget - a.spent; rest >= leastScreen || t.Current != Paused && rest >= leastScreen/2 {
			t.Granted, t.delayed, a.spent = 0, true, a.budget
		}
		return
	}
}

// raise moves the tracks of a priority up, one step each per round. In a round, tracks that
// already have the step go first, so that two tracks do not swap it.
func (a *allocation) raise(p Priority, limit func(*Track) int) {
	for step, more := 0, true; more; step++ {
		more = false
		for _, held := range [...]bool{true, false} {
			for i := range a.tracks {
				t := &a.tracks[i]
				if t.Priority != p || step > min(limit(t), t.top()-t.Barred) {
					continue
				}
				more = true
				if t.Granted == step-1 && held == (step <= t.Current) {
					a.grant(t, step)
				}
			}
		}
	}
}

func (a *allocation) grant(t *Track, step int) {
	share := holdShare
	switch {
	case step > t.Current:
		share = upgradeShare
	case step == 0:
		share = keepShare
	}
	if spent := a.spent - t.Rate() + t.Steps[step]; spent <= a.budget/100*share {
		a.spent, t.Granted = spent, step
	}
}

// Wanted is the budget at which Allocate grants every target that is not barred, or 0 if all are granted.
func Wanted(tracks []Track) int {
	total, short := 0, false
	for i := range tracks {
		t := &tracks[i]
		total += t.Steps[t.top()]
		short = short || t.Granted < t.top() || t.delayed
	}
	if !short {
		return 0
	}
	return total*100/upgradeShare + 100
}
