package fields

import (
	"encoding/json"
	"maps"
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/operations"
)

// Route has a path in the router's form, such as /room/:room_id.
type Route struct{ Method, Path string }

// Request is what the OpenAPI document says about the input of a route. The zero value has no fields.
type Request struct {
	Known Schema // of the body and the query, either of which may have any field
	Query Schema // those that are documented as parameters

	types    map[string]*operations.Schema
	variants map[string]Request // by the value of the field "type"
}

// Read derives the requests from the OpenAPI document.
func Read(document []byte) (map[Route]Request, error) {
	inputs, err := operations.ReadInputs(document)
	requests, parameter := map[Route]Request{}, regexp.MustCompile(`\{(\w+)\}`)
	for _, in := range inputs {
		requests[Route{in.Method, parameter.ReplaceAllString(in.Path, ":$1")}] = newRequest(in.Body, in.Query)
	}
	return requests, err
}

func newRequest(body, query *operations.Schema) Request {
	r := Request{types: map[string]*operations.Schema{}, variants: map[string]Request{}}
	if query != nil {
		maps.Copy(r.types, query.Properties)
		r.Query = namesOf(query.Properties)
	}
	if body != nil {
		maps.Copy(r.types, body.Properties)
		for _, variant := range body.OneOf {
			r.variants[variant.Tag()] = newRequest(variant, query)
			for name := range variant.Properties { // without a valid type, their content is unknown
				r.types[name] = &operations.Schema{}
			}
		}
		if body.AlsoIn != "" {
			r.types[body.AlsoIn] = withSiblings(body)
		}
	}
	r.Known = namesOf(r.types)
	return r
}

// withSiblings is the schema of the property body.AlsoIn.
func withSiblings(body *operations.Schema) *operations.Schema {
	all := maps.Clone(body.Properties)
	delete(all, body.AlsoIn)
	delete(all, "type")
	if own := body.Properties[body.AlsoIn]; own != nil {
		maps.Copy(all, own.Properties)
	}
	return &operations.Schema{Type: "object", Exact: true, Properties: all}
}

func namesOf(properties map[string]*operations.Schema) Schema {
	if len(properties) == 0 {
		return nil
	}
	s := make(Schema, len(properties))
	for name, property := range properties {
		s[name] = namesOf(property.Properties)
	}
	return s
}

// For selects among the alternatives of a body by the value of its field "type".
func (r Request) For(kind any) Request {
	tag, _ := kind.(string)
	if variant, ok := r.variants[tag]; ok {
		return variant
	}
	return r
}

// Convert gives the values their documented types, in place, where that loses nothing: backends write
// 4711 for a string, "60" or 60.0 for an integer, and [] for an empty object. Other values stay, so
// that the handler refuses them in its own words.
func (r Request) Convert(values map[string]any) {
	convertObject(&operations.Schema{Properties: r.types}, values)
}

func convertObject(s *operations.Schema, object map[string]any) {
	others, _ := s.AdditionalProperties.(map[string]any)
	otherType, _ := others["type"].(string)
	for name, v := range object {
		if property := s.Properties[name]; property != nil {
			object[name] = convert(property, v)
		} else if otherType != "" {
			object[name] = convert(&operations.Schema{Type: otherType}, v)
		}
	}
}

func convert(s *operations.Schema, v any) any {
	if object, ok := v.(map[string]any); ok {
		convertObject(s, object)
	}
	if s.Exact {
		return v
	}
	switch v := v.(type) {
	case string:
		return fromText(s.Type, v)
	case json.Number:
		if digits, whole := wholeNumber(v); whole && s.Type == "string" {
			return digits
		} else if whole && s.Type == "integer" {
			return json.Number(digits)
		}
	case []any:
		if s.Type == "object" && len(v) == 0 {
			return map[string]any{}
		}
		for i := 0; i < len(v) && s.Items != nil; i++ {
			v[i] = convert(s.Items, v[i])
		}
	}
	return v
}

func fromText(kind, text string) any {
	switch kind {
	case "boolean":
		if value, ok := room.ReadBoolean(text); ok {
			return value
		}
	case "integer":
		if n, ok := jsonvalue.Integer(text); ok {
			return json.Number(strconv.Itoa(n))
		}
	case "number":
		var n json.Number
		if json.Unmarshal([]byte(text), &n) == nil && string(n) == text {
			return n
		}
	}
	return text
}

// wholeNumber returns the digits of a number without a fraction. A float from 2^53 on may already have lost some.
func wholeNumber(n json.Number) (digits string, whole bool) {
	if !strings.ContainsAny(string(n), ".eE") {
		return string(n), true
	}
	f, err := n.Float64()
	return strconv.FormatFloat(f, 'f', -1, 64), err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53
}
