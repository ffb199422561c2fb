package erlangapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/operations"
	"github.com/fjord-media/fjord/node/etf"
)

const keyOptions = etf.Atom("options")

// readObject converts a map or keyword list to the JSON object of a schema.
func readObject(s *operations.Schema, key etf.Atom, t etf.Term) (map[string]any, error) {
	if len(s.OneOf) > 0 {
		return readVariant(s, key, t)
	}
	object := map[string]any{}
	if err := settersOf(s, object).read(key, t); err != nil {
		return nil, err
	}
	return object, checkRequired(s, object)
}

func settersOf(s *operations.Schema, object map[string]any) setters {
	all := make(setters, len(s.Properties))
	for name, property := range s.Properties {
		all[atomOf(name)] = func(key etf.Atom, value etf.Term) (err error) {
			object[name], err = readValue(property, key, value)
			return err
		}
	}
	return all
}

func checkRequired(s *operations.Schema, object map[string]any) error {
	for _, name := range s.Required {
		if object[name] == nil {
			return invalid(atomOf(name), "given")
		}
	}
	return nil
}

// readVariant reads a type with its options, which may be beside the type or nested as in REST.
func readVariant(s *operations.Schema, key etf.Atom, t etf.Term) (map[string]any, error) {
	pairs, ok := pairsOf(t)
	if !ok {
		return nil, invalid(key, "a map or a keyword list")
	}
	tag, _ := word(valueOf(pairs, "type"))
	variant := s.Variant(tag)
	if variant == nil {
		var tags []any
		for _, v := range s.OneOf {
			tags = append(tags, v.Tag())
		}
		return nil, invalid("type", oneOf(tags))
	}
	schema, options := variant.Property("options"), map[string]any{}
	nested := settersOf(schema, options)
	all := maps.Clone(nested)
	all[keyOptions], all["type"] = nested.read, func(etf.Atom, etf.Term) error { return nil }
	if err := all.read(key, t); err != nil {
		return nil, err
	}
	return map[string]any{"type": tag, "options": options}, checkRequired(schema, options)
}

func readValue(s *operations.Schema, key etf.Atom, t etf.Term) (any, error) {
	list, isList := t.(etf.List)
	switch {
	case s.Properties != nil:
		return readObject(s, key, t)
	case s.Type == "object" && isList && len(list) == 0:
		return map[string]any{}, nil
	case s.Type == "array":
		if !isList || len(list) > room.MaxRequestValues {
			return nil, invalid(key, fmt.Sprintf("a list of at most %d values", room.MaxRequestValues))
		}
		return readList(s.Items, key, list)
	}
	value, err := requestValue(string(key), t)
	if err != nil {
		return nil, invalidAs(key, err)
	}
	if number, ok := value.(json.Number); ok && s.Type == "string" && isInteger(number) {
		value = string(number)
	}
	if expected := violation(s, value); expected != "" {
		return nil, invalid(key, expected)
	}
	return value, nil
}

func readList(items *operations.Schema, key etf.Atom, list etf.List) (values []any, err error) {
	values = make([]any, len(list))
	for i := 0; i < len(list) && err == nil; i++ {
		values[i], err = readValue(items, key, list[i])
	}
	return values, err
}

// requestValue returns a number as REST decodes it, so that an integer can be an identity.
func requestValue(name string, t etf.Term) (any, error) {
	if n, ok := t.(int64); ok {
		return json.Number(fmt.Sprint(n)), nil
	}
	value, err := fishjam.RequestValue(name, t)
	if n, ok := value.(float64); ok {
		value = json.Number(fmt.Sprint(n))
	}
	return value, err
}

func isInteger(n json.Number) bool { return !strings.ContainsAny(string(n), ".eE") }

// violation says what a value must be, or is empty if it fits the schema. The operation checks the rest.
func violation(s *operations.Schema, value any) string {
	number, isNumber := value.(json.Number)
	n, _ := number.Float64()
	_, isString := value.(string)
	_, isBoolean := value.(bool)
	_, isObject := value.(map[string]any)
	switch {
	case s.Enum != nil && !slices.ContainsFunc(s.Enum, func(e any) bool { return fmt.Sprint(e) == fmt.Sprint(value) }):
		return oneOf(s.Enum)
	case s.Type == "string" && !isString:
		return "a string"
	case s.Type == "boolean" && !isBoolean:
		return "true or false"
	case s.Type == "object" && !isObject:
		return "a map or a keyword list"
	case s.Type == "integer" && (!isNumber || !isInteger(number)):
		return "an integer"
	case s.Type == "number" && !isNumber:
		return "a number"
	case s.Minimum != nil && n < *s.Minimum:
		return fmt.Sprintf("at least %.15g", *s.Minimum)
	case s.Maximum != nil && n > *s.Maximum:
		return fmt.Sprintf("at most %.15g", *s.Maximum)
	}
	return ""
}

func oneOf(values []any) string {
	var words []string
	for _, v := range values {
		if v != nil {
			words = append(words, fmt.Sprint(v))
		}
	}
	return "one of " + strings.Join(words, ", ")
}
