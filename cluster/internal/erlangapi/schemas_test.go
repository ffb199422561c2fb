package erlangapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/operations"
	"github.com/fjord-media/fjord/node/etf"
)

// schemasFile is the text from which the Mix package derives its docs, and its fake the validation, the
// defaults and the fields of events. Each entry has one line, so that changes of two options merge.
func schemasFile(t *testing.T, c *operations.Catalog, byName map[string]operations.Operation) string {
	lines := []string{"%% coding: utf-8", "% Generated from the OpenAPI document by `make generate`. Do not edit.",
		"% {option, Function, ComponentType, Path, Schema}, {event, Type, Fields}, {default, Name, Value}"}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		s := byName[name].Options
		if s == nil {
			continue
		}
		if s.Property("timeout") != nil && name != "drain" {
			t.Errorf("an option timeout of %s would change the meaning of the Mix package's own", name)
		}
		if name == "add_peer" {
			s = &operations.Schema{Properties: s.Properties} // only REST requires the type
		}
		lines = append(lines, optionLines(name+", nil", nil, s)...)
		for _, variant := range s.OneOf {
			lines = append(lines, optionLines(name+", "+literal(etf.Atom(variant.Tag())), nil, variant.Property("options"))...)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(c.Events)) {
		lines = append(lines, fmt.Sprintf("{event, %s, %s}.", kind, literal(objectTerm(c.Events[kind], nil))))
	}
	cfg, err := peerConfig(etf.Map{})
	if err != nil {
		t.Fatal(err)
	}
	peer := room.Peer{Type: cfg.Type, Status: room.Disconnected, Permissions: cfg.Permissions, Identity: cfg.Identity, Subscriptions: cfg.Subscriptions}
	for _, e := range (etf.Map{
		entry("room", wire(t, roomTerm(room.Room{}, room.WebhookDefaults{}))), entry("peer", wire(t, peerTerm(peer))),
		entry("report", objectTerm(c.Events["peer_report"].Property("report"), map[string]any{"quality": map[string]any{}})),
		entry("limits", etf.Map{entry("attributes", room.MaxAttributes), entry("message", room.MaxMessage)}),
	}) {
		lines = append(lines, fmt.Sprintf("{default, %s, %s}.", literal(e.Key), literal(e.Value)))
	}
	return strings.Join(lines, "\n") + "\n"
}

// optionLines lists the fields of REST's "options" beside the others, where the functions also take them.
func optionLines(prefix string, parent etf.List, s *operations.Schema) (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		property, path := s.Properties[name], append(slices.Clip(parent), atomOf(name))
		if name == string(keyOptions) {
			path = parent
		} else {
			lines = append(lines, fmt.Sprintf("{option, %s, %s, %s}.", prefix, literal(path), literal(schemaTerm(property, slices.Contains(s.Required, name)))))
		}
		lines = append(lines, optionLines(prefix, path, property)...)
	}
	return lines
}

func schemaTerm(s *operations.Schema, required bool) (m etf.Map) {
	add := func(present bool, key etf.Atom, value etf.Term) {
		if present {
			m = append(m, entry(key, value))
		}
	}
	var values etf.List
	for _, v := range s.Enum {
		if text, ok := v.(string); ok {
			values = append(values, etf.Atom(text))
		} else if v != nil {
			values = append(values, v)
		}
	}
	add(true, "type", atomOrNil(s.Type))
	add(required, "required", true)
	add(values != nil, "enum", values)
	add(s.Minimum != nil, "minimum", optional(s.Minimum))
	add(s.Maximum != nil, "maximum", optional(s.Maximum))
	add(s.MinLength > 0, "min_length", s.MinLength)
	add(s.MaxLength > 0, "max_length", s.MaxLength)
	add(s.Pattern != "", "pattern", s.Pattern)
	add(s.Format != "", "format", etf.Atom(s.Format))
	add(s.Description != "", "doc", s.Description)
	if s.Items != nil {
		add(true, "items", schemaTerm(s.Items, false))
	}
	return m
}

// literal writes a term for file:consult, with sorted keys.
func literal(x etf.Term) string {
	var parts []string
	switch x := x.(type) {
	case etf.Atom:
		return etf.String(x)
	case string:
		return fmt.Sprintf(`<<"%s"/utf8>>`, strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(x))
	case []byte:
		return literal(string(x))
	case etf.List:
		for _, item := range x {
			parts = append(parts, literal(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case etf.Map:
		for _, e := range x {
			parts = append(parts, literal(e.Key)+" => "+literal(e.Value))
		}
		return "#{" + strings.Join(slices.Sorted(slices.Values(parts)), ", ") + "}"
	}
	text, _ := json.Marshal(x) // a number or a boolean
	return string(text)
}

func optional[T any](p *T) etf.Term {
	if p == nil {
		return atomNil
	}
	return *p
}
