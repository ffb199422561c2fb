package fields

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// inMessage examines a decoded message, whose path is parent.
func (f *findings) inMessage(m protoreflect.Message, parent string) {
	entries := entriesOf(m.Descriptor())
	if entries == nil { // a duration, or a message that its method refuses as a whole
		return
	}

	for _, e := range entries {
		field := m.Descriptor().Fields().ByName(protoreflect.Name(e.name))
		if field == nil || !m.Has(field) {
			continue
		}

		if hasValue(field, m.Get(field)) {
			f.known(e, parent)
		}
		f.inField(m, field, m.Get(field), parent+e.name)
	}
	f.inUndeclared(entries, m, parent)
}

// hasValue is false for an optional field that is present with its default.
func hasValue(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
	switch {
	case field.IsList(), field.IsMap():
		return true
	case field.Message() != nil:
		return proto.Size(v.Message().Interface()) > 0
	}
	return !v.Equal(field.Default())
}

func (f *findings) inField(m protoreflect.Message, field protoreflect.FieldDescriptor, v protoreflect.Value, path string) {
	switch value := v.Interface().(type) {
	case protoreflect.List:
		for i := range value.Len() {
			f.inField(m, field, value.Get(i), path)
		}
	case protoreflect.Message:
		f.inMessage(value, path+".")
	case protoreflect.EnumNumber:
		isUnknown := field.Enum().Values().ByNumber(value) == nil
		if isUnknown && f.unknownValue(field, path) {
			m.Clear(field) // as the decoder of JSON does with an unknown name
		}
	}
}

// inUndeclared reads the fields that lkpb lacks. The decoder has found them well-formed.
func (f *findings) inUndeclared(entries []entry, m protoreflect.Message, parent string) {
	raw := m.GetUnknown()
	for len(raw) > 0 && len(f.refused) < maxFindings {
		number, _, tagSize := protowire.ConsumeTag(raw)
		_, _, size := protowire.ConsumeField(raw)
		if size < 0 {
			return
		}

		isSet := slices.ContainsFunc(raw[tagSize:size], func(b byte) bool { return b != 0 })
		raw = raw[size:]

		i := slices.IndexFunc(entries, func(e entry) bool { return e.number == number })
		if i < 0 {
			f.unknown(fmt.Sprintf("the field number %s%d", parent, number), isSet && lacksStorage(m.Descriptor(), m.Has))
		} else if isSet {
			f.known(entries[i], parent)
		}
	}
}
