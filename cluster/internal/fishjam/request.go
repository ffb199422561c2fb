package fishjam

import (
	"errors"
	"math/big"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

// RequestValue converts an argument of a call to the JSON value that a REST request would have. Atoms
// become strings, and keyword lists objects. A term that JSON cannot express is a *room.InputError
// for the field name, and one beyond the limits of a REST body is room.ErrTooLarge.
func RequestValue(name string, t etf.Term) (any, error) {
	r := requestReader{name: name}
	return r.read(t, 0)
}

// JSONTerm converts a decoded JSON value to what Elixir's JSON libraries would return.
func JSONTerm(v any) etf.Term { return jsonTerm(v) }

// SnakeCase converts the name of a REST field to its Elixir spelling.
func SnakeCase(name string) string { return snakeCase(name) }

// Keywords returns the pairs of a keyword list. Keys may also be binaries.
func Keywords(list etf.List) (etf.Map, bool) {
	var pairs etf.Map
	for _, e := range list {
		pair, ok := etf.AsTuple(e, 2)
		if !ok {
			return nil, false
		}
		pairs = append(pairs, etf.MapEntry{Key: pair[0], Value: pair[1]})
	}
	return pairs, true
}

type requestReader struct {
	name          string
	values, bytes int // read so far
}

func (r *requestReader) invalid() error {
	return &room.InputError{Field: r.name, Expected: "made of plain maps with atom or string keys, lists, UTF-8 strings, numbers, atoms and dates"}
}

func (r *requestReader) read(t etf.Term, depth int) (any, error) {
	if r.values++; r.values > room.MaxRequestValues || depth > room.MaxRequestDepth {
		return nil, reason.Errorf(room.ErrTooLarge, "%s may have at most %d values, nested at most %d deep", r.name, room.MaxRequestValues, room.MaxRequestDepth)
	}
	switch t := t.(type) {
	case etf.Atom, int64, *big.Int, float64:
		return termJSON(t), nil
	case bool:
		return t, nil
	case []byte:
		return r.text(t)
	case etf.Map:
		if text, ok := isoTime(t); ok {
			return text, nil
		}
		return r.object(t, depth)
	case etf.List:
		if pairs, ok := Keywords(t[:min(len(t), room.MaxRequestValues)]); ok && len(t) > 0 { // a longer list fails either way
			return r.object(pairs, depth)
		}
		list := []any{}
		for _, e := range t {
			v, err := r.read(e, depth+1)
			if err != nil {
				return nil, err
			}
			list = append(list, v)
		}
		return list, nil
	}
	return nil, r.invalid()
}

// isoTime writes Elixir's dates and times as its JSON libraries do.
func isoTime(m etf.Map) (string, bool) {
	name, isStruct := m.StructName()
	var at time.Time
	if !isStruct || etf.ToGo(m, &at) != nil {
		return "", false
	}
	clock := time.TimeOnly
	if micro, ok := etf.AsTuple(m.Atom("microsecond"), 2); ok {
		if digits, _ := micro[1].(int64); digits > 0 {
			clock += ".000000"[:1+min(digits, 6)]
		}
	}
	layout, ok := map[string]string{
		"Date": time.DateOnly, "Time": clock, "NaiveDateTime": time.DateOnly + "T" + clock, "DateTime": time.DateOnly + "T" + clock + "Z07:00",
	}[strings.TrimPrefix(string(name), "Elixir.")]
	return at.Format(layout), ok
}

func (r *requestReader) text(b []byte) (string, error) {
	if r.bytes += len(b); r.bytes > room.MaxRequestBytes {
		return "", reason.Errorf(room.ErrTooLarge, "%s may have at most %d bytes", r.name, room.MaxRequestBytes)
	}
	if !utf8.Valid(b) {
		return "", r.invalid()
	}
	return string(b), nil
}

// object keeps the first value of a repeated key, as Keyword.get does.
func (r *requestReader) object(pairs etf.Map, depth int) (any, error) {
	object := map[string]any{}
	for _, e := range pairs {
		name, ok := e.Key.([]byte)
		if atom, isAtom := e.Key.(etf.Atom); isAtom {
			name, ok = []byte(atom), atom != "__struct__"
		}
		if !ok {
			return nil, r.invalid()
		}
		key, err := r.text(name)
		if err != nil {
			return nil, err
		}
		v, err := r.read(e.Value, depth+1)
		if err != nil {
			return nil, err
		}
		if _, repeated := object[key]; !repeated {
			object[key] = v
		}
	}
	return object, nil
}

// refusalTerm is the response to a call that failed with err; ok is false if the call must raise.
// Fishjam's controllers crash on a reason that they do not know, but turn a bare error into a 400.
func refusalTerm(err error, kind string, toFishjam bool) (t etf.Term, ok bool) {
	var bad *room.InputError
	switch isInput := errors.As(err, &bad); {
	case isInput && bad.Fault == room.FieldMissing:
		return etf.Tuple{atomError, etf.Tuple{etf.Atom("missing_parameter"), etf.Atom(bad.Field)}}, true
	case isInput, toFishjam && unknownToFishjam(err):
		return atomError, true
	}
	return failureTerm(err, kind)
}

// unknownToFishjam reports whether only Fjord has a reason for an error.
func unknownToFishjam(err error) bool {
	return slices.ContainsFunc([]error{
		room.ErrTooLarge, room.ErrSourceURI, room.ErrS3Settings, room.ErrNoDiskSpace, room.ErrNoFFmpeg,
		room.ErrRegistrar, room.ErrSIPCredentials, room.ErrPhoneNumber, room.ErrCallLimit, room.ErrInCall,
	}, func(known error) bool { return errors.Is(err, known) })
}
