package fields

import (
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	spelling "github.com/fjord-media/fjord/http/internal/fields"
)

// emptyTexts are the defaults that JSON writes as strings. The names are those of the enums that lkpb lacks.
var emptyTexts = []string{"", "0", "0s", "SIP_DIALTONE_DISABLED", "SIP_STATUS_UNKNOWN"}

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
			f.unknownName(message, object, name, parent)
			continue
		}

		mayBeDiscarded := field == nil || field.Message() != nil
		if mayBeDiscarded && isSet(value) {
			f.known(entries[i], parent)
		}
		if field != nil {
			f.inValue(field, value, parent+entries[i].name)
		}
	}
}

// unknownName refuses a misspelling of a field that the object lacks, because that may be a restriction.
func (f *findings) unknownName(message protoreflect.MessageDescriptor, object map[string]any, name, parent string) {
	description, value := fmt.Sprintf("the field %+.100q", parent+name), object[name]
	has := func(field protoreflect.FieldDescriptor) bool {
		return field != nil && (object[field.JSONName()] != nil || object[field.TextName()] != nil)
	}

	for _, e := range entriesOf(message) {
		field := message.Fields().ByName(protoreflect.Name(e.name))
		differsFromAbsence := isSet(value) || (value != nil && field != nil && field.HasPresence())
		if differsFromAbsence && e.treatment != ignores && !has(field) && spelling.Misspells(name, e.name) {
			note(&f.refused, "%s (did you mean %s?)", description, e.name)
			return
		}
		if !has(field) && isPermissionIn(field, name) {
			note(&f.refused, "%s (did you mean %s.%s?)", description, e.name, name)
			return
		}
	}
	f.unknown(description, isSet(value) && lacksStorage(message, has))
}

// isPermissionIn reports whether a name belongs one level down, in a field that has a participant's permissions.
func isPermissionIn(field protoreflect.FieldDescriptor, name string) bool {
	if field == nil || field.Message() == nil || field.Message().Name() != "ParticipantPermission" {
		return false
	}

	permissions := field.Message().Fields()
	return permissions.ByJSONName(name) != nil || permissions.ByTextName(name) != nil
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
			f.unknownValue(field, path)
		}
	}
}

// isSet reports whether the value of a field of an unknown type differs from its default.
func isSet(v any) bool {
	switch value := v.(type) {
	case bool:
		return value
	case float64:
		return value != 0
	case string:
		return !slices.Contains(emptyTexts, value)
	case []any:
		return len(value) > 0
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(value)), isSet)
	}
	return false
}
