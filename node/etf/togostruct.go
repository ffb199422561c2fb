package etf

import (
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
	if s.tuple {
		return u.tupleStruct(v, g, s, depth)
	}

	at := u.mark()
	e, ok := u.entries()
	if !ok {
		return u.misfit(v, g, depth)
	}

	base := len(u.ranks)
	u.ranks = slices.Grow(u.ranks, len(s.fields))[:base+len(s.fields)]
	clear(u.ranks[base:])
	fit, err := u.fields(v, s, e, base, depth-1)
	u.ranks = u.ranks[:base]

	// The name may be the last key, and another name explains any error before it.
	if err != nil && s.name != "" {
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
	}
	return err
}

// structFit says whether a map or list is the struct that is wanted.
type structFit uint8

const (
	sameStruct structFit = iota
	otherStruct
	noEntries // a list that is no keyword list
)

// fields reads the entries of a struct, whose ranks begin at base.
func (u *unmarshaler) fields(v reflect.Value, s *shape, e entries, base, depth int) (structFit, error) {
	named := s.name == ""
	for range e.n {
		if !u.nextEntry(e) {
			return noEntries, nil
		}

		key := u.key(s)
		if key.isName && !named {
			if name, _ := u.peekAtom(); name != s.name {
				return otherStruct, nil
			}
			named = true
		}

		// The first of two equal keys counts, as in a keyword list.
		if key.rank == noKey || key.rank <= u.ranks[base+key.field] {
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
	}
	return sameStruct, nil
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
		return s.keys[string(u.view())].asText()
	}

	if name, ok := u.atom(); ok {
		return s.keys[string(name)]
	}
	if name, ok := u.string(); ok {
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

	if err := u.element(fieldOf(v, f.index), f.typ, depth); err != nil {
		return within(string(f.key.atom), err)
	}
	return nil
}

// fieldOf is v.FieldByIndex that makes embedded structs where there are none.
func fieldOf(v reflect.Value, index []int) reflect.Value {
	v = v.Field(index[0])
	for _, n := range index[1:] {
		if v.Kind() == reflect.Pointer {
			if v.IsNil() {
				v.Set(reflect.New(v.Type().Elem()))
			}
			v = v.Elem()
		}
		v = v.Field(n)
	}
	return v
}

func (u *unmarshaler) tupleStruct(v reflect.Value, g *goType, s *shape, depth int) error {
	at := u.mark()
	n, ok := u.tuple()
	if !ok {
		if name, isAtom := u.peekAtom(); isAtom && name == s.name && len(s.fields) == 0 {
			u.skip() // an atom alone stands for {atom}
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
		f := &s.fields[i]
		if err := u.element(fieldOf(v, f.index), f.typ, depth-1); err != nil {
			return within(string(f.key.atom), err)
		}
	}
	return nil
}
