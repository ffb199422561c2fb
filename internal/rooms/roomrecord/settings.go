package roomrecord

import (
	"cmp"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
)

// maxSettings bounds the mutes of a peer, and its subscriptions. The oldest are dropped.
const maxSettings = room.MaxSubscriptions

// Settings are switches with one register each, so that a change to one never undoes a concurrent
// change to another. Values is never changed in place.
type Settings struct {
	// Floor is the time of the last write that replaced all switches; see Expand.
	Floor  Stamp                     `json:",omitzero"`
	Values map[string]Register[bool] `json:",omitzero"`
}

// merge reports whether o had anything newer. restrictive is the value that wins a tie.
func (s *Settings) merge(o Settings, restrictive bool) bool {
	if len(o.Values) == 0 && o.Floor.Compare(s.Floor) <= 0 {
		return false
	}
	merged := Settings{Floor: slices.MaxFunc([]Stamp{s.Floor, o.Floor}, Stamp.Compare), Values: map[string]Register[bool]{}}
	for _, values := range []map[string]Register[bool]{s.Values, o.Values} {
		for name, v := range values {
			known, ok := merged.Values[name]
			if order := v.At.Compare(known.At); v.At.Compare(merged.Floor) >= 0 && (!ok || order > 0 || order == 0 && v.Value == restrictive) {
				merged.Values[name] = v
			}
		}
	}
	if excess := len(merged.Values) - maxSettings; excess > 0 {
		for _, name := range merged.names()[:excess] {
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

// enabled are the names of the switches that are on.
func (s *Settings) enabled() []string {
	return slices.DeleteFunc(s.names(), func(name string) bool { return !s.Values[name].Value })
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
	s.Values = map[string]Register[bool]{}
	for name, field := range p.Value.ByName() {
		if *field != nil {
			s.Values[name] = Register[bool]{p.At, **field}
		}
	}
	return s
}

// Expand derives the switches of a record that has only summaries: one of a new peer, or a stored one
// that release 0.2.0 has written or passed on.
func (p *Peer) Expand() {
	if p.Grants.empty() {
		p.Grants = grantsOf(p.Permissions)
		p.Grants.Floor = p.Permissions.At
	}
	if p.Mutes.empty() {
		p.Mutes = Settings{Floor: p.Muted.At}
		if len(p.Muted.Value) > 0 {
			p.Mutes.Values = map[string]Register[bool]{}
		}
		for _, name := range p.Muted.Value {
			p.Mutes.Values[name] = Register[bool]{p.Muted.At, true}
		}
	}
}

// summarize is the inverse of expand.
func (p *Peer) summarize() {
	p.Permissions = Register[room.Permissions]{At: p.Grants.latest()}
	for name, field := range p.Permissions.Value.ByName() {
		if v, ok := p.Grants.Values[name]; ok {
			*field = &v.Value
		}
	}
	p.Muted = Register[[]string]{p.Mutes.latest(), p.Mutes.enabled()}
}

// enable has switches that are on, the first of them the oldest.
func (e *Edit) enable(names []string) Settings {
	s := Settings{Values: map[string]Register[bool]{}}
	for _, name := range names {
		s.Values[name] = write(e, true)
	}
	return s
}
