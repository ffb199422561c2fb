package roomrecord

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
)

// maxSettings bounds the mutes of a peer, and its subscriptions.
const maxSettings = room.MaxSubscriptions

// Settings are switches with one register each, so that a change to one never undoes a concurrent
// change to another. Values is never changed in place.
type Settings struct {
	// Floor is the time of the last write that replaced all switches.
	Floor  Stamp             `json:",omitzero"`
	Values map[string]Switch `json:",omitzero"`
}

// Switch is the register of one setting.
type Switch struct {
	At    Stamp
	Value bool
	// ByHost marks a mute that ends with its meeting, unlike one of the backend. New in attendance-1.
	ByHost bool `json:",omitzero"`
}

// replaces reports whether a switch wins over another. restrictive is the value that wins a tie.
func (s Switch) replaces(o Switch, restrictive bool) bool {
	return cmp.Or(s.At.Compare(o.At), change(o.Value == restrictive, s.Value == restrictive), change(o.ByHost, s.ByHost)) > 0
}

// merge reports whether o had anything newer. Beyond maxSettings, the oldest switches are dropped.
func (s *Settings) merge(o Settings, restrictive bool) bool {
	return s.mergeRanked(o, restrictive, func(string, Switch) int { return 0 })
}

// mergeRanked is merge that drops the switches of the lowest rank first.
func (s *Settings) mergeRanked(o Settings, restrictive bool, rank func(name string, v Switch) int) bool {
	if len(o.Values) == 0 && o.Floor.Compare(s.Floor) <= 0 {
		return false
	}
	merged := Settings{Floor: latest(s.Floor, o.Floor), Values: map[string]Switch{}}
	for _, values := range []map[string]Switch{s.Values, o.Values} {
		for name, v := range values {
			known, ok := merged.Values[name]
			if v.At.Compare(merged.Floor) >= 0 && (!ok || v.replaces(known, restrictive)) {
				merged.Values[name] = v
			}
		}
	}
	if excess := len(merged.Values) - maxSettings; excess > 0 {
		names := merged.names()
		slices.SortStableFunc(names, func(a, b string) int { return rank(a, merged.Values[a]) - rank(b, merged.Values[b]) })
		for _, name := range names[:excess] {
			delete(merged.Values, name)
		}
	}
	changed := merged.Floor != s.Floor || !maps.Equal(merged.Values, s.Values)
	if changed {
		*s = merged
	}
	return changed
}

// names are sorted by the time of their last change.
func (s *Settings) names() []string {
	return slices.SortedFunc(maps.Keys(s.Values), func(a, b string) int {
		return cmp.Or(s.Values[a].At.Compare(s.Values[b].At), cmp.Compare(a, b))
	})
}

// enabled are the names of the switches that are on, or nil.
func (s *Settings) enabled() []string {
	if !s.anyOn() { // as for most peers of a large room
		return nil
	}
	return slices.DeleteFunc(s.names(), func(name string) bool { return !s.Values[name].Value })
}

func (s *Settings) anyOn() bool {
	for _, v := range s.Values {
		if v.Value {
			return true
		}
	}
	return false
}

func (s *Settings) latest() Stamp {
	at := s.Floor
	for _, v := range s.Values {
		if v.At.Compare(at) > 0 {
			at = v.At
		}
	}
	return at
}

func (s *Settings) empty() bool { return len(s.Values) == 0 && s.Floor == Stamp{} }

// grantsOf has a switch for each permission that is set.
func grantsOf(p Register[room.Permissions]) (s Settings) {
	if !p.Value.IsSet() {
		return s
	}
	s.Values = map[string]Switch{}
	for name, field := range p.Value.ByName() {
		if *field != nil {
			s.Values[name] = Switch{At: p.At, Value: **field}
		}
	}
	return s
}

// summarize is the inverse of grantsOf.
func (p *Peer) summarize() {
	p.Permissions = Register[room.Permissions]{At: p.Grants.latest()}
	for name, field := range p.Permissions.Value.ByName() {
		if v, ok := p.Grants.Values[name]; ok {
			*field = &v.Value
		}
	}
}

// enable has switches that are on, the first of them the oldest.
func (e *Edit) enable(names []string) Settings {
	s := Settings{Values: map[string]Switch{}}
	for _, name := range names {
		s.Values[name] = turn(e, true)
	}
	return s
}

func turn(e *Edit, on bool) Switch { return Switch{At: e.Stamp(), Value: on} }
