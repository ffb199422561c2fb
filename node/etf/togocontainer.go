package etf

import (
	"fmt"
	"reflect"
)

// readSequence reads a slice or an array.
func (u *unmarshaler) readSequence(v reflect.Value, g *goType, depth int) error {
	if depth <= 0 {
		return tooDeep()
	}
	if g.kind == reflect.Slice && u.mayBeAtom() && u.takeNil() {
		v.SetZero()
		return nil
	}
	if !g.isBytes {
		return u.elements(v, g, depth)
	}

	if b, ok := u.bytes(); ok {
		v.SetBytes(b)
		return nil
	}
	if u.iodata {
		if b, ok := take(&u.cursor, flattenIodata); ok {
			v.SetBytes(b)
			return nil
		}
	}
	return u.elements(v, g, depth)
}

// elements reads a list, a tuple or a MapSet.
func (u *unmarshaler) elements(v reflect.Value, g *goType, depth int) error {
	at := u.mark()
	n, isList := u.list()
	if !isList {
		var isTuple bool
		if n, isTuple = u.tuple(); !isTuple {
			if n, isList = u.members(); !isList {
				return u.misfit(v, g, depth)
			}
		}
	}

	switch {
	case g.kind == reflect.Slice && n == 0:
		v.Set(g.empty)
	case g.kind == reflect.Slice: // one allocation less than MakeSlice
		v.SetZero()
		v.Grow(n)
		v.SetLen(n)
		v.SetCap(n)
	case v.Len() != n:
		u.reset(at)
		if _, isImproper := u.peek().(ImproperList); isImproper {
			return mismatch(u.peek(), v)
		}
		return wrongCount(n, v.Len())
	}

	elem := g.elem()
	for i := range n {
		if err := u.element(v.Index(i), elem, depth-1); err != nil {
			return withinIndex(i, err)
		}
	}
	if isList && !u.endList() {
		return mismatch(u.at(at), v)
	}
	return nil
}

// readMap reads a map, a keyword list or a MapSet.
func (u *unmarshaler) readMap(v reflect.Value, g *goType, depth int) error {
	if depth <= 0 {
		return tooDeep()
	}
	if u.takeNil() {
		v.SetZero()
		return nil
	}
	if isSetMap(g.typ) {
		if n, ok := u.members(); ok {
			return u.setMap(n, v, g, depth)
		}
	}

	at := u.mark()
	e, ok := u.entries()
	if !ok {
		return u.misfit(v, g, depth)
	}

	out := reflect.MakeMapWithSize(g.typ, e.n)
	key, value := reflect.New(g.typ.Key()).Elem(), reflect.New(g.typ.Elem()).Elem()
	for range e.n {
		if !u.nextEntry(e) {
			return mismatch(u.at(at), v)
		}
		if err := u.entry(key, value, g, depth-1); err != nil {
			return err
		}
		out.SetMapIndex(key, value)
	}
	if !u.endEntries(e) {
		return mismatch(u.at(at), v)
	}

	v.Set(out)
	return nil
}

// entry reads a key and its value for a map of type g.
func (u *unmarshaler) entry(key, value reflect.Value, g *goType, depth int) error {
	key.SetZero()
	value.SetZero()

	at := u.mark()
	err := g.key().read(u, key, g.key(), depth)
	if err == nil && !hashable(key) {
		err = ErrType
	}
	if err != nil {
		return &ValueError{Err: fmt.Errorf("key %s: %w", keyText(u.at(at)), err)}
	}

	if err := u.element(value, g.elem(), depth); err != nil {
		return within(keyText(u.at(at)), err)
	}
	return nil
}

// hashable reports whether a map takes the key. Only an interface can hold a value that it does not.
func hashable(key reflect.Value) bool {
	kind := key.Kind()
	mayHaveInterface := kind == reflect.Interface || kind == reflect.Struct || kind == reflect.Array
	return !mayHaveInterface || key.Comparable()
}
