package erlangapi

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/wire/operations"
	"github.com/fjord-media/fjord/node/etf"
)

// atomOf is for the names of the OpenAPI document.
func atomOf(name string) etf.Atom { return etf.Atom(fishjam.SnakeCase(name)) }

// valueTerm converts decoded JSON. Only the names and values that the schema lists become atoms, because
// the BEAM never frees one.
func valueTerm(s *operations.Schema, value any) etf.Term {
	if s == nil {
		return fishjam.JSONTerm(value)
	}
	switch v := value.(type) {
	case map[string]any:
		if tag, _ := v["type"].(string); s.OneOf != nil {
			return valueTerm(s.Variant(tag), v)
		}
		if s.Properties != nil {
			return objectTerm(s, v)
		}
	case []any:
		list := make(etf.List, len(v))
		for i, item := range v {
			list[i] = valueTerm(s.Items, item)
		}
		return list
	case string:
		if slices.Contains(s.Enum, value) {
			return etf.Atom(v)
		}
		if s.Format == "date-time" {
			return timeTerm(v)
		}
	}
	return fishjam.JSONTerm(value)
}

func objectTerm(s *operations.Schema, object map[string]any) etf.Map {
	m := make(etf.Map, 0, len(s.Properties))
	for name, property := range s.Properties {
		if !property.WriteOnly {
			m = append(m, entry(atomOf(name), valueTerm(property, object[name])))
		}
	}
	return m
}

func timeTerm(text string) etf.Term {
	at, err := time.Parse(time.RFC3339Nano, text)
	if err != nil {
		return text
	}
	term, _ := etf.FromGo(at) // every time converts
	return term
}
