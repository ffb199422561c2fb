package fishjam

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/node/etf"
)

// jsonTerm turns a JSON value as encoding/json decodes it into what Elixir's
// JSON libraries make of the same text: maps with binary keys, nil, booleans.
func jsonTerm(v any) etf.Term {
	switch v := v.(type) {
	case nil:
		return atomNil
	case float64:
		if v == math.Trunc(v) && math.Abs(v) < 1<<53 {
			return int64(v)
		}
		return v
	case []any:
		list := make(etf.List, 0, len(v))
		for _, e := range v {
			list = append(list, jsonTerm(e))
		}
		return list
	case map[string]any:
		m := make(etf.Map, 0, len(v))
		for key, e := range v {
			m = append(m, etf.MapEntry{Key: []byte(key), Value: jsonTerm(e)})
		}
		return m
	case string:
		return []byte(v)
	case bool, int, int64:
		return v
	case json.Number:
		return numberTerm(v)
	case json.RawMessage:
		return rawTerm(v)
	}
	return []byte(fmt.Sprint(v))
}

// rawTerm reads JSON text. Of a name that an object has twice the last value counts:
// a map with a key twice would end the link to an Erlang node.
func rawTerm(text json.RawMessage) etf.Term {
	var v any
	if jsonvalue.Decode(text, &v) != nil {
		return atomNil // no client's: those were checked
	}
	return jsonTerm(v)
}

// numberTerm makes integers of what is written as one, floats of the rest.
func numberTerm(n json.Number) etf.Term {
	if i, err := n.Int64(); err == nil {
		return i
	}
	f, err := n.Float64()
	if err != nil {
		return []byte(n)
	}
	if i, ok := new(big.Int).SetString(string(n), 10); ok {
		return i
	}
	return f
}

// termJSON is the way back. Terms that JSON cannot carry (pids, tuples) are nil.
// Numbers that a float64 would change are a json.Number.
func termJSON(t etf.Term) any {
	switch t := t.(type) {
	case etf.Atom:
		switch t {
		case "nil", "undefined":
			return nil
		case "true", "false":
			return t == "true"
		}
		return string(t)
	case int64:
		if f := float64(t); int64(f) == t && math.Abs(f) < 1<<53 {
			return f
		}
		return json.Number(strconv.FormatInt(t, 10))
	case *big.Int:
		f, _ := new(big.Float).SetInt(t).Float64()
		if math.IsInf(f, 0) {
			return nil
		}
		return json.Number(t.String())
	case float64:
		if t == math.Trunc(t) && math.Abs(t) < 1<<53 {
			return json.Number(strconv.FormatFloat(t, 'f', 1, 64)) // 1.0 is no 1 to Elixir
		}
		return t
	case []byte:
		return strings.ToValidUTF8(string(t), "\uFFFD")
	case etf.List:
		list := make([]any, 0, len(t))
		for _, e := range t {
			list = append(list, termJSON(e))
		}
		return list
	case etf.Map:
		return mapJSON(t)
	}
	return nil
}

func mapJSON(t etf.Map) any {
	m := make(map[string]any, len(t))
	for _, e := range t {
		switch key := e.Key.(type) {
		case []byte:
			m[strings.ToValidUTF8(string(key), "\uFFFD")] = termJSON(e.Value)
		case etf.Atom:
			m[string(key)] = termJSON(e.Value)
		}
	}
	return m
}

// snakeCase turns targetWindowDuration into target_window_duration.
func snakeCase(s string) string {
	var b strings.Builder
	for _, r := range s {
		if unicode.IsUpper(r) {
			b.WriteByte('_')
			r = unicode.ToLower(r)
		}
		b.WriteRune(r)
	}
	return b.String()
}

// camelCase turns target_window_duration into targetWindowDuration.
func camelCase(s string) string {
	first, rest, _ := strings.Cut(s, "_")
	var b strings.Builder
	b.WriteString(first)
	for part := range strings.SplitSeq(rest, "_") {
		r, n := utf8.DecodeRuneInString(part)
		if n > 0 {
			b.WriteRune(unicode.ToUpper(r))
			b.WriteString(part[n:])
		}
	}
	return b.String()
}
