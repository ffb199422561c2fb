package etf

import (
	"encoding/binary"
	"fmt"
	"reflect"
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

func (m *marshaler) sequence(b []byte, v reflect.Value, g *goType, f *form, depth int) (_ []byte, err error) {
	n, elem := v.Len(), g.elem()
	b = appendListHead(b, n)
	for i := range n {
		if b, err = m.element(b, v.Index(i), elem, f, depth-1); err != nil {
			return nil, withinIndex(i, err)
		}
	}
	return append(b, tagNil), nil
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
	return g.writing == writeAtom || (g.writing == writeKind && isScalar)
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
		if b, err = m.value(b, key, keyType, depth-1); err != nil {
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

func (m *marshaler) structure(b []byte, v reflect.Value, g *goType, depth int) ([]byte, error) {
	s, err := g.shape()
	if err != nil {
		return nil, err
	}

	start, n := len(b), len(s.fields)
	if b, err = m.structHead(b, s); err != nil {
		return nil, err
	}

	for i := range s.fields {
		f := &s.fields[i]
		field := f.in(v)
		if !s.tuple {
			if f.omits(field) {
				n--
				setMapSize(b, start, n+s.names())
				continue
			}
			if b, err = m.fieldKey(b, v, s, f); err != nil {
				return nil, err
			}
		}

		if b, err = m.field(b, field, f.typ, &f.form, depth-1); err != nil {
			return nil, within(string(f.key.atom), err)
		}
	}
	return b, nil
}

// structHead appends what comes before the fields.
func (m *marshaler) structHead(b []byte, s *shape) ([]byte, error) {
	if s.tuple {
		b = appendTupleHead(b, s.names()+len(s.fields))
	} else {
		b = appendMapHead(b, s.names()+len(s.fields))
	}
	if s.name == "" {
		return b, nil
	}

	if !s.tuple {
		b = m.word(b, structKey)
	}
	return m.hashedAtom(b, s.tag)
}

// names is the number of elements or entries that the name takes.
func (s *shape) names() int { return min(len(s.name), 1) }

// fieldKey appends the key of a field of v, unless that has been written before.
func (m *marshaler) fieldKey(b []byte, v reflect.Value, s *shape, f *shapeField) ([]byte, error) {
	repeats := s.name != "" && f.key.atom == structKey
	for i := f.twin; i != noTwin; i = s.fields[i].twin {
		twin := &s.fields[i]
		repeats = repeats || !twin.omits(twin.in(v))
	}

	if repeats {
		return nil, duplicateKey(f.key.atom)
	}
	return m.hashedAtom(b, f.key)
}

func (f *shapeField) omits(field reflect.Value) bool { return f.form.omitEmpty && field.IsZero() }

// in is the field's value in a struct, or its zero value if it is below a nil pointer.
func (f *shapeField) in(v reflect.Value) reflect.Value {
	if len(f.index) == 1 {
		return v.Field(f.index[0])
	}

	field, err := v.FieldByIndexErr(f.index)
	if err != nil {
		return reflect.Zero(f.typ.typ)
	}
	return field
}
