package etf

import (
	"math"
	"reflect"
)

// Fit says how far a term is from the one that FromGo makes of the Go value that has taken it. It is a
// set of the constants below. The lower of two is the closer, and 0 is exact.
type Fit uint8

// The differences, from the least to the greatest.
const (
	FitMissing   Fit = 1 << iota // a field without omitempty has no key
	FitConverted                 // a term is of another kind, such as an atom for a string or a tuple for a slice
	FitFlattened                 // a list was read as iodata
	FitDropped                   // a key names no field
	FitUnnamed                   // the type ignores the name of an Elixir struct, or the atom that a tuple begins with
)

// ToGoFit is ToGo for a caller that chooses the best of several types.
func ToGoFit(t Term, to any) (Fit, error) { return unmarshal(t, to, true) }

// KnownKeys counts the keys of a map or keyword list that name a field of a struct type, whatever their values are.
// An Elixir struct of the type's name has the greatest count. It is 0 for another name, and for other terms and types.
func KnownKeys(t Term, of reflect.Type) int {
	g := goTypeOf(of)
	if g.kind != reflect.Struct || !g.readsByKind {
		return 0
	}
	s, err := g.shape()
	if err != nil || s.tuple {
		return 0
	}

	u := unmarshalers.Get().(*unmarshaler)
	defer unmarshalers.Put(u)
	defer u.end()
	u.begin(t, false)
	return u.knownKeys(s)
}

func (u *unmarshaler) knownKeys(s *shape) int {
	e, ok := u.entries()
	known := map[int]bool{}
	for i := 0; ok && i < e.n && u.nextEntry(e); i++ {
		key := u.key(s)
		if name, _ := u.peekAtom(); key.isName && s.name != "" && name == s.name {
			return math.MaxInt
		}
		if key.rank != noKey && s.name == "" {
			known[key.field] = true
		}
		u.skip()
	}
	return len(known)
}

// convertedIf notes a term that is of another kind than FromGo's.
func (u *unmarshaler) convertedIf(differs bool) {
	if differs {
		u.fit |= FitConverted
	}
}
