package delivery

import "time"

// closingView is what decides whether a node may close rooms now.
type closingView struct {
	self       string
	origins    map[string]bool   // see previousRun
	responding map[string]uint32 // by name
	reached    bool
	running    time.Duration
}

// decides is false while an absent node may have closed the rooms, or may still serve them. A node
// that neither nodes nor clients reach is more likely cut off itself.
func (v closingView) decides() bool {
	for name := range v.origins {
		if _, responds := v.responding[name]; !responds && name != v.self {
			return v.running >= absenceWait && (v.reached || len(v.responding) > 0)
		}
	}
	return true
}

// turn is the first round in which this node closes what another node has logged. The nodes take
// turns by name, and each finds the events of the earlier ones in the log.
func (v closingView) turn() int {
	turn := 1
	for name := range v.responding {
		if name < v.self {
			turn++
		}
	}
	return turn
}
