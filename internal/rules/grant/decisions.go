package grant

import (
	"maps"
	"strings"
)

// Decisions are the times at which the backend has withdrawn the grants of an identity, and restored
// them, in Unix milliseconds by its clock. Two copies merge by the greater of each time. They share a
// map with other times, which are stored and replicated whatever their keys. The methods never
// change that map, but return what is to be merged into it.
type Decisions map[string]int64

// The keys. The first two precede the name of a grant.
const (
	withdrawn   = "-"
	restored    = "+"
	keyUntil    = "=until"
	keyLatest   = "=latest"
	keyOutdated = "=outdated"
)

// Summary is Decisions with one time for all grants. It outlasts the room.
type Summary struct {
	Withdrawn Set   // and not restored
	Until     int64 // of the last withdrawal
	Latest    int64 // of the last withdrawal or restoration
	// Outdated is the time up to which no token adds a peer, whatever it asks for.
	Outdated int64
}

// Delayed gives a later time to the decisions that a clock which was behind has dated at from or later.
func (s Summary) Delayed(from, to int64) Summary {
	const requestTime = 10_000 // between a decision and its report
	for _, at := range []*int64{&s.Until, &s.Outdated} {
		if *at != 0 && *at >= from-requestTime {
			*at = max(*at, to)
		}
	}
	s.Latest = max(s.Latest+1, to)
	return s
}

// Own returns a copy without the other times of the map.
func (d Decisions) Own() Decisions {
	own := maps.Clone(d)
	maps.DeleteFunc(own, func(key string, _ int64) bool { return strings.IndexAny(key, withdrawn+restored+"=") != 0 })
	return own
}

// Withdrawn are the grants that a token of some time does not give.
func (d Decisions) Withdrawn(signed int64) (s Set) {
	if d[keyUntil] == 0 {
		return 0
	}
	for g, name := range All.Each() {
		at := d[withdrawn+name]
		s |= g.If(at != 0 && at >= signed && at >= d[restored+name])
	}
	return s
}

// Withdraw returns the change that withdraws some grants.
func (d Decisions) Withdraw(s Set, at int64) Decisions {
	change := Decisions{}
	for _, name := range s.Each() {
		change[withdrawn+name] = max(at, d[restored+name])
		change[keyUntil] = max(change[keyUntil], change[withdrawn+name])
		change[keyLatest] = change[keyUntil]
	}
	return change
}

// Restore returns the change that restores those of some grants that are withdrawn. It always
// advances Summary.Latest, by which two summaries are ordered.
func (d Decisions) Restore(s Set, at int64) Decisions {
	change := Decisions{}
	for _, name := range (s & d.Withdrawn(0)).Each() {
		change[keyLatest] = max(at, d[keyLatest]+1)
		change[restored+name] = change[keyLatest]
	}
	return change
}

// Outdate returns the change that raises Summary.Outdated.
func Outdate(until int64) Decisions { return Decisions{keyOutdated: until} }

// Summary gives each withdrawal the time of the last one, so it never allows more.
func (d Decisions) Summary() Summary {
	return Summary{Withdrawn: d.Withdrawn(0), Until: d[keyUntil], Latest: d[keyLatest], Outdated: d[keyOutdated]}
}

// Recall returns the change that adds a summary, unless the exact times are known.
func (d Decisions) Recall(s Summary) Decisions {
	change := Outdate(s.Outdated)
	if s.Latest <= d[keyLatest] {
		return change
	}
	change[keyUntil], change[keyLatest] = s.Until, s.Latest
	for g, name := range (s.Withdrawn | d.Withdrawn(0)).Each() {
		if s.Withdrawn.Has(g) {
			change[withdrawn+name] = max(s.Until, d[restored+name])
		} else {
			change[restored+name] = s.Latest
		}
	}
	return change
}
