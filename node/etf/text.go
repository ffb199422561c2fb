package etf

import (
	"bytes"
	"encoding"
	"fmt"
	"reflect"
)

// textOf calls MarshalText. A struct inherits that method from an embedded field, whose text lacks the other fields.
func textOf(v reflect.Value) ([]byte, error) {
	text, err := receiver[encoding.TextMarshaler](v).MarshalText()
	whole := reflect.Indirect(v)
	if err != nil || whole.Kind() != reflect.Struct {
		return text, err
	}

	var embedded, other string
	for i := range whole.NumField() {
		switch f := whole.Type().Field(i); {
		case !f.IsExported() || f.Tag.Get("etf") == "-":
		case f.Anonymous && embedded == "" && hasText(whole.Field(i), text):
			embedded = f.Name
		default:
			other = f.Name
		}
	}

	if embedded != "" && other != "" {
		return nil, &ValueError{Err: fmt.Errorf("%w: %s has only the text of its embedded %s, which lacks its field %s", ErrType, whole.Type(), embedded, other)}
	}
	return text, nil
}

func hasText(v reflect.Value, text []byte) bool {
	isNil := (v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface) && v.IsNil()
	if isNil || !implements[encoding.TextMarshaler](v.Type()) {
		return false
	}

	own, err := receiver[encoding.TextMarshaler](v).MarshalText()
	return err == nil && bytes.Equal(own, text)
}
