// Package jsonvalue encodes and decodes JSON without changing users' values, and reads them in the forms that
// backends' languages give them.
package jsonvalue

import (
	"encoding/json"
	"strconv"
)

// Integer accepts integers, also as text, and floats without a fraction.
func Integer(v any) (int, bool) {
	switch v := v.(type) {
	case int:
		return v, true
	case int64:
		return int(v), int64(int(v)) == v
	case float64:
		return int(v), float64(int(v)) == v
	case string:
		n, err := strconv.Atoi(v)
		return n, err == nil
	case json.Number:
		if n, ok := Integer(string(v)); ok {
			return n, true
		}
		if f, err := v.Float64(); err == nil {
			return Integer(f)
		}
	}
	return 0, false
}

// Object accepts an object, nil, and the empty list that PHP and Erlang write for an empty object.
func Object(v any) (map[string]any, bool) {
	object, isObject := v.(map[string]any)
	list, isList := v.([]any)
	return object, isObject || v == nil || isList && len(list) == 0
}
