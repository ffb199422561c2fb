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
		u.fit |= FitConverted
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
	if b, ok := u.flatten(false); ok {
		v.SetBytes(b)
		return nil
	}

	u.fit |= FitConverted
	return u.elements(v, g, depth)
}

// elements reads a list, a tuple or a MapSet.
func (u *unmarshaler) elements(v reflect.Value, g *goType, depth int) error {
	at := u.mark()
	n, isList, ok := u.sequence()
	if !ok {
		return u.misfit(v, g, depth)
	}

	switch {
	case g.kind == reflect.Slice && n == 0:
		v.Set(g.empty)
	case g.kind == reflect.Slice:
		if err := u.budget.beginSlice(v, g, n); err != nil {
			return err
		}
	case v.Len() != n:
		u.reset(at)
		if _, isImproper := u.peek().(ImproperList); isImproper {
			return mismatch(u.peek(), v)
		}
		return wrongCount(n, v.Len())
	}

	elem, room := g.elem(), v.Len()
	for i := range n {
		if i == room {
			if err := u.budget.growSlice(v, g, n); err != nil {
				return err
			}
			room = v.Len()
		}

		if err := u.element(v.Index(i), elem, depth-1); err != nil {
			return withinIndex(i, err)
		}
	}
	if isList && !u.endList() {
		return mismatch(u.at(at), v)
	}
	return nil
}

// sequence opens a list, a tuple or a MapSet. All but a tuple end with endList.
func (u *unmarshaler) sequence() (n int, isList, ok bool) {
	if n, ok = u.list(); ok {
		u.convertedIf(u.form.mapSet)
		return n, true, true
	}
	if n, ok = u.tuple(); ok {
		u.fit |= FitConverted
		if n > 0 && u.isAtom() {
			u.fit |= FitUnnamed
		}
		return n, false, true
	}

	n, ok = u.members()
	u.convertedIf(ok && !u.form.mapSet)
	return n, true, ok
}

// readMap reads a map, a keyword list or a MapSet.
func (u *unmarshaler) readMap(v reflect.Value, g *goType, depth int) error {
	if depth <= 0 {
		return tooDeep()
	}
	if u.takeNil() {
		u.fit |= FitConverted
		v.SetZero()
		return nil
	}
	if isSetMap(g.typ) {
		if n, ok := u.members(); ok {
			u.convertedIf(!u.form.mapSet)
			return u.setMap(n, v, g, depth)
		}
	}

	at := u.mark()
	e, ok := u.entries()
	if !ok {
		return u.misfit(v, g, depth)
	}

	out, first, err := u.budget.makeMap(g, e.n)
	if err != nil {
		return err
	}

	u.convertedIf(e.keyword)
	key, value := reflect.New(g.typ.Key()).Elem(), reflect.New(g.typ.Elem()).Elem()
	for i := range e.n {
		if i == first {
			if err := u.budget.chargeEntries(g, e.n-first); err != nil {
				return err
			}
		}

		if !u.nextEntry(e) {
			return mismatch(u.at(at), v)
		}
		if err := u.entry(out, key, value, g, e.keyword, depth-1); err != nil {
			return err
		}
	}
	if !u.endEntries(e) {
		return mismatch(u.at(at), v)
	}

	v.Set(out)
	return nil
}

// entry reads a key and its value into out, a map of type g.
func (u *unmarshaler) entry(out, key, value reflect.Value, g *goType, keyword bool, depth int) error {
	key.SetZero()
	value.SetZero()

	at := u.mark()
	err := u.withoutOptions(key, g.key(), depth)
	if err == nil && !hashable(key) {
		err = ErrType
	}
	if err != nil {
		return &ValueError{Err: fmt.Errorf("key %s: %w", keyText(u.at(at)), located(err))}
	}

	if keyword && out.MapIndex(key).IsValid() { // the first counts, as for Keyword.get
		u.skip()
		return nil
	}
	if err := u.element(value, g.elem(), depth); err != nil {
		return within(keyText(u.at(at)), err)
	}

	if !addsKey(out, key, value) {
		return sameKey(u.at(at), g)
	}
	return nil
}

// addsKey stores an entry, and reports whether its key was new.
func addsKey(m, key, value reflect.Value) bool {
	before := m.Len()
	m.SetMapIndex(key, value)
	return m.Len() > before
}

func sameKey(key Term, in *goType) error {
	return &ValueError{Err: fmt.Errorf("%w: %s and another key are one in %s", ErrDuplicateKey, Abbreviate(key, maxDescribed), in.typ)}
}

// hashable reports whether a map takes the key. Only an interface can hold a value that it does not.
func hashable(key reflect.Value) bool {
	kind := key.Kind()
	mayHaveInterface := kind == reflect.Interface || kind == reflect.Struct || kind == reflect.Array
	return !mayHaveInterface || key.Comparable()
}
