package etf

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
)

// terms appends the elements of a tuple or list.
func (m *marshaler) terms(b []byte, terms []Term, depth int) (_ []byte, err error) {
	for i, t := range terms {
		if b, err = m.any(b, t, depth-1); err != nil {
			return nil, withinIndex(i, err)
		}
	}
	return b, nil
}

// appendListHead appends nothing for the empty list, which is only a tail.
func appendListHead(b []byte, n int) []byte {
	if n == 0 {
		return b
	}
	return binary.BigEndian.AppendUint32(append(b, tagList), uint32(n))
}

func appendMapHead(b []byte, n int) []byte {
	return binary.BigEndian.AppendUint32(append(b, tagMap), uint32(n))
}

// setMapSize corrects the head at an offset.
func setMapSize(b []byte, at, n int) { binary.BigEndian.PutUint32(b[at+1:], uint32(n)) }

func (m *marshaler) list(b []byte, l List, depth int) ([]byte, error) {
	b, err := m.terms(appendListHead(b, len(l)), l, depth)
	return append(b, tagNil), err
}

func (m *marshaler) improper(b []byte, l ImproperList, depth int) ([]byte, error) {
	b, err := m.terms(appendListHead(b, len(l.Head)), l.Head, depth)
	if err != nil {
		return nil, err
	}
	return m.any(b, l.Tail, depth-1)
}

func (m *marshaler) writeContainer(b []byte, v reflect.Value, g *goType, depth int) ([]byte, error) {
	return m.container(b, v, g, &form{}, depth)
}

// container appends a pointer, a map, a slice or an array. The form applies to its elements.
func (m *marshaler) container(b []byte, v reflect.Value, g *goType, f *form, depth int) ([]byte, error) {
	switch {
	case depth <= 0:
		return nil, tooDeep()
	case g.kind == reflect.Map:
		return m.goMap(b, v, g, f, depth)
	case g.isBytes && !f.atom:
		return m.bytes(b, v.Bytes())
	case g.kind != reflect.Pointer:
		return m.sequence(b, v, g, f, depth)
	case v.IsNil():
		return m.atom(b, Nil)
	}
	return m.element(b, v.Elem(), g.elem(), f, depth-1)
}

func (m *marshaler) sequence(b []byte, v reflect.Value, g *goType, f *form, depth int) (_ []byte, err error) {
	n, elem := v.Len(), g.elem()
	b = appendListHead(b, n)
	start := len(b)
	for i := range n {
		if f.selects() {
			b, err = m.element(b, v.Index(i), elem, f, depth-1)
		} else {
			b, err = elem.write(m, b, v.Index(i), elem, depth-1)
		}
		if err != nil {
			return nil, withinIndex(i, err)
		}

		if done := i + 1; done%sampleElements == 0 {
			b = growFor(b, (len(b)-start)/done, n-done)
		}
	}
	return append(b, tagNil), nil
}

// sampleElements is how many elements a list writes between two estimates of its size.
const sampleElements = 64

// growFor makes room for the rest of a list at once, because append would copy a long one many times.
// The bound limits the waste if its first elements were the large ones.
func growFor(b []byte, elementSize, elements int) []byte {
	const maxGrowth = 256
	expected := int(min(int64(elementSize)*int64(elements), maxGrowth*int64(len(b)), math.MaxInt32/2))
	if cap(b)-len(b) >= min(expected, len(b)) {
		return b
	}
	return slices.Grow(b, expected+expected/4)
}

func (m *marshaler) termMap(b []byte, entries Map, depth int) (_ []byte, err error) {
	keys := newWrittenKeys(len(entries))
	b = appendMapHead(b, len(entries))
	for _, e := range entries {
		start := len(b)
		if b, err = m.any(b, e.Key, depth-1); err != nil {
			return nil, err
		}
		if keys.repeats(m.written(b, start)) {
			return nil, duplicateKey(m.written(b, start).Term())
		}

		if b, err = m.any(b, e.Value, depth-1); err != nil {
			return nil, within(keyText(e.Key), err)
		}
	}
	return b, nil
}

func duplicateKey(key Term) error {
	return &ValueError{Err: fmt.Errorf("%w: %s", ErrDuplicateKey, Abbreviate(key, maxDescribed))}
}

// keepsDistinct reports whether different values of a type are always different terms.
func keepsDistinct(g *goType) bool {
	isScalar := g.kind == reflect.String || (reflect.Bool <= g.kind && g.kind <= reflect.Float64)
	return g.typ == reflect.TypeFor[Atom]() || (g.writesByKind && isScalar)
}

func (m *marshaler) goMap(b []byte, v reflect.Value, g *goType, f *form, depth int) (_ []byte, err error) {
	keyType, elem := g.key(), g.elem()
	var keys *writtenKeys
	if !keepsDistinct(keyType) {
		keys = newWrittenKeys(v.Len())
	}

	b = appendMapHead(b, v.Len())
	key, value := reflect.New(keyType.typ).Elem(), reflect.New(elem.typ).Elem()
	for it := v.MapRange(); it.Next(); {
		key.SetIterKey(it)
		value.SetIterValue(it)

		start := len(b)
		if b, err = keyType.write(m, b, key, keyType, depth-1); err != nil {
			return nil, err
		}
		if keys != nil && keys.repeats(m.written(b, start)) {
			return nil, duplicateKey(m.written(b, start).Term())
		}

		withKey := b
		if b, err = m.element(b, value, elem, f, depth-1); err != nil {
			return nil, within(keyText(m.written(withKey, start).Term()), err)
		}
	}
	return b, nil
}
