package etf

import (
	"fmt"
	"reflect"
	"slices"
)

// knownKey remembers what an atom of the message's list means in a struct, so that a list of structs
// looks each key up once.
type knownKey struct {
	shape *shape
	key   shapeKey
}

func (u *unmarshaler) readStruct(v reflect.Value, g *goType, depth int) error {
	s, err := g.shape()
	if err != nil {
		return err
	}
	if depth <= 0 {
		return tooDeep()
	}
	if u.form != &u.plain {
		return u.withoutOptions(v, g, depth)
	}

	if s.tuple {
		return u.tupleStruct(v, g, s, depth)
	}
	return u.mapStruct(v, g, s, depth)
}

// maxExplained is how far above an error a struct looks for its name. Each look may pass over all that is below.
const maxExplained = 8

func (u *unmarshaler) mapStruct(v reflect.Value, g *goType, s *shape, depth int) error {
	at := u.mark()
	e, ok := u.entries()
	if !ok {
		return u.misfit(v, g, depth)
	}

	base := len(u.ranks)
	u.ranks = slices.Grow(u.ranks, len(s.fields))[:base+len(s.fields)]
	clear(u.ranks[base:])
	fit, err := u.fields(v, g, s, e, base, depth-1)
	u.ranks = u.ranks[:base]

	// The name may be the last key, and another name explains any error before it.
	if err != nil && s.name != "" && stepsOf(err) <= maxExplained {
		u.reset(at)
		if u.structName() != s.name {
			fit = otherStruct
		}
	}

	switch fit {
	case noEntries:
		return mismatch(u.at(at), v)
	case otherStruct:
		return otherName(u.at(at), s)
	case noKnownKey:
		return mismatchError{got: u.at(at), want: g.typ, noKey: true}.asValueError()
	}
	return err
}

// structFit says whether a map or list is the struct that is wanted.
type structFit uint8

const (
	sameStruct structFit = iota
	otherStruct
	noEntries // a list that is no keyword list
	noKnownKey
)

// fields reads the entries of a struct, whose ranks begin at base.
func (u *unmarshaler) fields(v reflect.Value, g *goType, s *shape, e entries, base, depth int) (structFit, error) {
	named, taken := s.name == "", 0
	for range e.n {
		if !u.nextEntry(e) {
			return noEntries, nil
		}

		key := u.key(s)
		isOwnName := key.isName && !named
		if isOwnName {
			if name, _ := u.peekAtom(); name != s.name {
				return otherStruct, nil
			}
			named = true
		}

		if key.rank == noKey {
			switch {
			case !key.isName:
				u.fit |= FitDropped
			case !isOwnName:
				u.fit |= FitUnnamed
			}
			u.skip()
			continue
		}

		switch earlier := u.ranks[base+key.field]; {
		case earlier == noKey:
			taken++
		case earlier == key.rank && !e.keyword:
			return sameStruct, sameKey(s.fields[key.field].key.term, g)
		case earlier >= key.rank: // in a keyword list the first counts
			u.skip()
			continue
		}
		u.ranks[base+key.field] = key.rank

		if err := u.field(v, s, key.field, depth); err != nil {
			return sameStruct, err
		}
	}

	switch {
	case !u.endEntries(e):
		return noEntries, nil
	case !named:
		return otherStruct, nil
	case taken == 0 && e.n > 0 && s.name == "":
		return noKnownKey, nil
	}

	u.convertedIf(e.keyword)
	if taken < len(s.fields) && s.misses(u.ranks[base:]) {
		u.fit |= FitMissing
	}
	return sameStruct, nil
}

// misses reports whether a key that FromGo always writes has no rank.
func (s *shape) misses(ranks []keyRank) bool {
	for i := range s.fields {
		if ranks[i] == noKey && !s.fields[i].form.omitEmpty {
			return true
		}
	}
	return false
}

// key reads a key, which names a field as an atom or as text.
func (u *unmarshaler) key(s *shape) shapeKey {
	switch u.tag() {
	case tagAtomCacheRef:
		known := &u.keys[u.b[u.off+1]]
		if known.shape != s {
			name, _ := u.peekAtom()
			*known = knownKey{s, s.keys[string(name)]}
		}
		u.off += 2
		return known.key
	case tagBinary:
		u.fit |= FitConverted
		return s.keys[string(u.view())].asText()
	}

	if name, ok := u.atom(); ok {
		return s.keys[string(name)]
	}
	if name, ok := u.string(); ok {
		u.fit |= FitConverted
		return s.keys[name].asText()
	}
	u.skip()
	return shapeKey{}
}

// field reads a value into a field, and into the earlier ones with the same key.
func (u *unmarshaler) field(v reflect.Value, s *shape, index, depth int) error {
	f := &s.fields[index]
	if f.twin != noTwin {
		at := u.mark()
		if err := u.field(v, s, f.twin, depth); err != nil {
			return err
		}
		u.reset(at)
	}

	field := v.Field(f.index[0])
	var err error
	if len(f.index) > 1 {
		field, err = u.embedded(field, f.index[1:])
	}

	switch {
	case err != nil:
	case f.hasOptions:
		u.form = &f.form
		err = u.element(field, f.typ, depth)
		u.form = &u.plain
	default:
		err = u.element(field, f.typ, depth)
	}
	if err != nil {
		return within(string(f.key.atom), err)
	}
	return nil
}

// embedded is v.FieldByIndex that makes embedded structs where there are none.
func (u *unmarshaler) embedded(v reflect.Value, index []int) (reflect.Value, error) {
	for _, n := range index {
		if v.Kind() == reflect.Pointer && v.IsNil() {
			if !v.CanSet() {
				return v, fmt.Errorf("%w: the embedded %s is nil and not exported", ErrType, v.Type())
			}
			if err := u.budget.point(v, goTypeOf(v.Type())); err != nil {
				return v, err
			}
		}
		v = reflect.Indirect(v).Field(n)
	}
	return v, nil
}

func (u *unmarshaler) tupleStruct(v reflect.Value, g *goType, s *shape, depth int) error {
	at := u.mark()
	n, ok := u.tuple()
	if !ok {
		if name, isAtom := u.peekAtom(); isAtom && name == s.name && len(s.fields) == 0 {
			u.skip() // an atom alone stands for {atom}
			u.fit |= FitConverted
			return nil
		}
		return u.misfit(v, g, depth)
	}

	if s.name != "" {
		if n == 0 {
			return otherName(u.at(at), s)
		}
		if name, _ := u.atom(); name != s.name {
			return otherName(u.at(at), s)
		}
		n--
	}
	if n != len(s.fields) {
		return wrongCount(n, len(s.fields))
	}

	for i := range s.fields {
		if err := u.field(v, s, i, depth-1); err != nil {
			return err
		}
	}
	return nil
}
