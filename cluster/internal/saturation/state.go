package saturation

import (
	"slices"
	"time"
)

const (
	// A node is saturated after badPeriods within window. One stall affects up to three periods. They need
	// not be consecutive, because a node that has shed video keeps up until the video returns.
	badPeriods = 5
	window     = 30 * time.Second

	// The state ends a hold after the last bad period. The hold doubles if it begins again within longestHold.
	shortestHold = 30 * time.Second
	longestHold  = 8 * time.Minute
)

// state turns the results of single periods into a decision that does not flap.
type state struct {
	saturated bool
	bad       []time.Time // the ends of the bad periods in the window, while not saturated
	hold      time.Duration
	until     time.Time // when the state ends, or has ended
}

// after returns the state at the end of a period.
func (s state) after(bad bool, now time.Time) state {
	switch {
	case s.saturated && bad:
		s.until = now.Add(s.hold)
	case s.saturated:
		s.saturated = now.Before(s.until)
	case bad:
		s.bad = slices.DeleteFunc(append(slices.Clone(s.bad), now), func(at time.Time) bool { return now.Sub(at) >= window })
		if len(s.bad) < badPeriods {
			break
		}
		hold := shortestHold
		if now.Sub(s.until) < longestHold {
			hold = min(2*s.hold, longestHold)
		}
		return state{saturated: true, hold: hold, until: now.Add(hold)}
	}
	return s
}
