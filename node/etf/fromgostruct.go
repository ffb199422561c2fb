package etf

import "reflect"

func (m *marshaler) writeStruct(b []byte, v reflect.Value, g *goType, depth int) ([]byte, error) {
	s, err := g.shape()
	if err != nil {
		return nil, err
	}
	if depth <= 0 {
		return nil, tooDeep()
	}

	start, n := len(b), s.names()+len(s.fields)
	if b, err = m.structHead(b, s, n); err != nil {
		return nil, err
	}

	for i := range s.fields {
		f := &s.fields[i]
		field := f.in(v)
		if !s.tuple {
			if f.omits(field) {
				n--
				setMapSize(b, start, n)
				continue
			}
			if f.mayRepeat && s.repeats(f, v) {
				return nil, duplicateKey(f.key.atom)
			}
			b, err = m.planned(b, &f.key)
		}

		switch {
		case err != nil:
		case f.hasOptions:
			b, err = m.field(b, field, f.typ, &f.form, depth-1)
		default:
			b, err = f.typ.write(m, b, field, f.typ, depth-1)
		}
		if err != nil {
			return nil, within(string(f.key.atom), err)
		}
	}
	return b, nil
}

// structHead appends what comes before the fields.
func (m *marshaler) structHead(b []byte, s *shape, n int) ([]byte, error) {
	if s.tuple {
		b = appendTupleHead(b, n)
	} else {
		b = appendMapHead(b, n)
	}
	if s.name == "" {
		return b, nil
	}

	if !s.tuple {
		b, _ = m.planned(b, &s.nameKey)
	}
	return m.planned(b, &s.nameValue)
}

// names is the number of elements or entries that the name takes.
func (s *shape) names() int { return min(len(s.name), 1) }

// repeats reports whether the key of a field of v has been written before.
func (s *shape) repeats(f *shapeField, v reflect.Value) bool {
	for i := f.twin; i != noTwin; i = s.fields[i].twin {
		if twin := &s.fields[i]; !twin.omits(twin.in(v)) {
			return true
		}
	}
	return s.name != "" && f.key.atom == structKey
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
