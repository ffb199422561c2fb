package fields

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// emptyTexts are the defaults that JSON writes as strings. The names are those of the enums that lkpb lacks.
var emptyTexts = []string{"", "0", "0s", "SIP_DIALTONE_DISABLED", "SIP_STATUS_UNKNOWN"}

var enumName = regexp.MustCompile(`^[A-Z][A-Z0-9_]*$`)

// inObject finds what the decoder of JSON has discarded.
func (f *findings) inObject(message protoreflect.MessageDescriptor, object map[string]any, parent string) {
	entries := entriesOf(message)
	if entries == nil { // see inMessage
		return
	}

	for name, value := range object {
		field := message.Fields().ByJSONName(name)
		if field == nil {
			field = message.Fields().ByTextName(name)
		}

		i := slices.IndexFunc(entries, func(e entry) bool { return e.isNamed(name) && (field != nil || e.number != 0) })
		if i < 0 {
			f.unknown(fmt.Sprintf("the field %+.100q", parent+name), f.isSet(value))
			continue
		}

		mayBeDiscarded := field == nil || field.Message() != nil
		if mayBeDiscarded && f.isSet(value) {
			f.known(entries[i], parent)
		}
		if field != nil {
			f.inValue(field, value, parent+entries[i].name)
		}
	}
}

func (f *findings) inValue(field protoreflect.FieldDescriptor, v any, path string) {
	switch value := v.(type) {
	case []any:
		for _, item := range value {
			f.inValue(field, item, path)
		}
	case map[string]any:
		if field.Message() != nil && !field.IsMap() {
			f.inObject(field.Message(), value, path+".")
		}
	case string:
		if field.Enum() != nil && field.Enum().Values().ByName(protoreflect.Name(value)) == nil {
			f.unknownValue(path)
		}
	}
}

// isSet reports whether the value of a field of an unknown type differs from its default.
func (f *findings) isSet(v any) bool {
	switch value := v.(type) {
	case bool:
		return value
	case float64:
		return value != 0
	case string:
		mayBeDefault := f.hasDefaults && enumName.MatchString(value)
		return !mayBeDefault && !slices.Contains(emptyTexts, value)
	case []any:
		return len(value) > 0
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(value)), f.isSet)
	}
	return false
}
