package command

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
)

// The types of rooms have JSON tags and methods for REST and for the state file. Those omit fields,
// replace invalid UTF-8 and reformat raw JSON, so commands have their own mapping:
//
//   - A struct has its exported fields under their Go names. Zero fields are left out, so a node
//     refuses a new field only if a request uses it.
//   - A nil pointer, slice or map is null. A []byte is base64, and a time.Time is RFC 3339.
//   - A string that is not UTF-8, or that begins with binaryMark, is binaryMark and base64.
//   - An `any` is null, a boolean, a string, or a pair of a name in dynamicTypes and the value.

const binaryMark = "\x00"

// dynamicTypes keep their Go type in an `any`, because the adapters print them differently.
var dynamicTypes = map[string]reflect.Type{
	"object": reflect.TypeFor[map[string]any](),
	"list":   reflect.TypeFor[[]any](),
	"number": reflect.TypeFor[json.Number](),
	"float":  reflect.TypeFor[float64](),
	"int":    reflect.TypeFor[int](),
	"int64":  reflect.TypeFor[int64](),
	"json":   reflect.TypeFor[json.RawMessage](),
}

var timeType = reflect.TypeFor[time.Time]()

// encode returns the JSON text of a value.
func encode(value any) ([]byte, error) {
	var e encoder
	return e.finish(e.tree(reflect.ValueOf(value)))
}

// encoder converts values to what encoding/json writes unchanged. It keeps the last error.
type encoder struct{ err error }

func (e *encoder) finish(tree any) ([]byte, error) {
	if e.err != nil {
		return nil, e.err
	}
	return jsonvalue.Encode(tree)
}

func (e *encoder) tree(v reflect.Value) any {
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		return v.Bool()
	case kind == reflect.String:
		return escape(v.String())
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return v.Uint()
	case v.CanFloat():
		return v.Float()
	case v.Type() == timeType:
		return v.Interface()
	case kind == reflect.Struct:
		return e.fields(v)
	case v.IsZero():
		return nil
	case kind == reflect.Pointer:
		return e.tree(v.Elem())
	case kind == reflect.Interface && v.NumMethod() == 0:
		return e.dynamic(v.Elem())
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return v.Bytes()
	case kind == reflect.Slice:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = e.tree(v.Index(i))
		}
		return list
	case kind == reflect.Map && v.Type().Key().Kind() == reflect.String:
		object := make(map[string]any, v.Len())
		for key, value := range v.Seq2() {
			object[escape(key.String())] = e.tree(value)
		}
		return object
	}
	e.err = fmt.Errorf("a %s cannot cross between nodes", v.Type())
	return nil
}

func (e *encoder) fields(v reflect.Value) map[string]any {
	object := map[string]any{}
	for i := range v.NumField() {
		if field := v.Field(i); field.CanInterface() && !field.IsZero() {
			object[v.Type().Field(i).Name] = e.tree(field)
		}
	}
	return object
}

func (e *encoder) dynamic(v reflect.Value) any {
	for name, t := range dynamicTypes {
		if v.Type() == t {
			return []any{name, e.tree(v)}
		}
	}
	if v.Kind() == reflect.Bool || v.Kind() == reflect.String {
		return e.tree(v)
	}
	text, err := json.Marshal(v.Interface()) // any other type arrives as REST would show it
	if err != nil {
		e.err = err
	}
	return []any{"json", text}
}

func escape(s string) string {
	if utf8.ValidString(s) && !strings.HasPrefix(s, binaryMark) {
		return s
	}
	return binaryMark + base64.StdEncoding.EncodeToString([]byte(s))
}
