package operations

import "strings"

// Schema is the part of JSON Schema that the document uses, with its references resolved.
// A nil Schema allows any value.
type Schema struct {
	Ref              string `json:"$ref"`
	Type, Format     string
	Description      string
	Pattern          string
	MinLength        int
	MaxLength        int  // 0: none
	WriteOnly        bool // responses lack it
	Enum             []any
	Minimum, Maximum *float64
	Properties       map[string]*Schema
	Required         []string
	Items            *Schema
	OneOf, AllOf     []*Schema
	// AdditionalProperties is a boolean, or the schema of an object's values as decoded JSON.
	AdditionalProperties any
	// Exact says that a value of another type is not converted, because released programs get a refusal for it.
	Exact bool `json:"x-exact"`
	// AlsoIn names the property of a body within which its other properties may be too.
	AlsoIn string `json:"x-also-in"`
}

// Property is nil for an unknown name.
func (s *Schema) Property(name string) *Schema {
	if s == nil {
		return nil
	}
	return s.Properties[name]
}

// Tag is the value of the property "type" that selects this alternative of OneOf.
func (s *Schema) Tag() (tag string) {
	if t := s.Property("type"); t != nil && len(t.Enum) == 1 {
		tag, _ = t.Enum[0].(string)
	}
	return tag
}

// Variant returns the alternative with a Tag, or nil.
func (s *Schema) Variant(tag string) *Schema {
	for _, variant := range s.OneOf {
		if variant.Tag() == tag {
			return variant
		}
	}
	return nil
}

// components are the named schemas. None refers to itself.
type components map[string]*Schema

func (c components) resolve(s *Schema) *Schema {
	switch {
	case s == nil:
		return nil
	case s.Ref != "":
		return c.resolve(c[strings.TrimPrefix(s.Ref, "#/components/schemas/")])
	case len(s.AllOf) == 1:
		return c.resolve(s.AllOf[0])
	}
	for name, property := range s.Properties {
		s.Properties[name] = c.resolve(property)
	}
	for i, variant := range s.OneOf {
		s.OneOf[i] = c.resolve(variant)
	}
	s.Items = c.resolve(s.Items)
	return s
}
