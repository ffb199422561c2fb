package twirp

import (
	"encoding/json"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// maxUnknown bounds the warnings of one request.
const maxUnknown = 8

// decodeJSON ignores unknown fields and enum values, as LiveKit does, but describes them. It never
// shows a value, which may be a secret.
func decodeJSON(body []byte, into proto.Message) (warnings []string, err error) {
	if protojson.Unmarshal(body, into) == nil {
		return nil, nil
	}
	if err = (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(body, into); err != nil {
		return nil, err
	}
	var object map[string]any
	_ = json.Unmarshal(body, &object) // it is valid JSON, and a number that is out of range leaves the rest readable
	warnings = unknownIn(into.ProtoReflect().Descriptor(), object, "", nil)
	slices.Sort(warnings)
	return warnings, nil
}

func unknownIn(message protoreflect.MessageDescriptor, object map[string]any, parent string, found []string) []string {
	note := func(format, name string) {
		if text := fmt.Sprintf(format, parent+name); len(found) < maxUnknown && !slices.Contains(found, text) {
			found = append(found, text)
		}
	}
	for name, value := range object {
		field := message.Fields().ByJSONName(name)
		if field == nil {
			field = message.Fields().ByTextName(name)
		}
		if field == nil {
			note("the field %+.100q is unknown to Fjord, and is ignored", name)
			continue
		}
		values, isList := value.([]any)
		if !isList {
			values = []any{value}
		}
		for _, v := range values {
			nested, isObject := v.(map[string]any)
			if text, ok := v.(string); ok && field.Enum() != nil && field.Enum().Values().ByName(protoreflect.Name(text)) == nil {
				note("the field %+.100q is ignored, because its value is not a name of "+string(field.Enum().Name())+", such as "+string(field.Enum().Values().Get(0).Name()), name)
			} else if isObject && field.Message() != nil && !field.IsMap() {
				found = unknownIn(field.Message(), nested, parent+name+".", found)
			}
		}
	}
	return found
}
