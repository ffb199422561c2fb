package fields

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// maxFindings bounds the refusals and the warnings of one request.
const maxFindings = 8

// ErrUnsupported begins the error for a request that is well-formed, and has been decoded.
var ErrUnsupported = errors.New("Fjord does not implement")

// ReadProtobuf decodes a request. Neither the warnings nor ErrUnsupported show a value, which may be a secret.
func ReadProtobuf(body []byte, into proto.Message) (warnings []string, err error) {
	if err := proto.Unmarshal(body, into); err != nil {
		return nil, err
	}

	var f findings
	f.inMessage(into.ProtoReflect(), "")
	return f.result()
}

// ReadJSON is ReadProtobuf for JSON.
func ReadJSON(body []byte, into proto.Message) (warnings []string, err error) {
	var f findings
	if protojson.Unmarshal(body, into) != nil {
		err := protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(body, into)
		if err != nil {
			return nil, err
		}

		var object map[string]any
		_ = json.Unmarshal(body, &object) // it is valid JSON, and a number that is out of range leaves the rest readable
		f.inObject(into.ProtoReflect().Descriptor(), object, "")
	}

	f.inMessage(into.ProtoReflect(), "")
	return f.result()
}

// Header is the value of the header Warning for a warning.
func Header(warning string) string { return "299 - " + strconv.Quote(warning) }

// findings are what Fjord does not follow in a request.
type findings struct{ refused, warnings []string }

// known notes a field of the table that has a value.
func (f *findings) known(e entry, parent string) {
	switch e.treatment {
	case refuses:
		note(&f.refused, "%s%s (%s)", parent, e.name, e.note)
	case approximates:
		note(&f.warnings, "Fjord may deviate from %s%s: %s", parent, e.name, e.note)
	}
}

// unknown notes a field of a later protocol. LiveKit ignores it too, and SDKs fill such fields unasked.
// mayBeStorage says that it has a value, in a message that lacksStorage.
func (f *findings) unknown(description string, mayBeStorage bool) {
	if mayBeStorage {
		note(&f.refused, "%s (it may name a storage: remove it, or set s3 or gcp)", description)
	} else {
		note(&f.warnings, "%s is unknown to Fjord, and is ignored", description)
	}
}

// restrictingEnums are those whose default may permit more, or encrypt less, than an unknown value.
var restrictingEnums = []protoreflect.Name{"SIPMediaEncryption", "SIPTransport"}

// unknownValue notes a value that a field's enum lacks. It reports whether the field's default takes its place.
func (f *findings) unknownValue(field protoreflect.FieldDescriptor, path string) (isIgnored bool) {
	isPermission := field.ContainingMessage().Name() == "ParticipantPermission"
	if isPermission || slices.Contains(restrictingEnums, field.Enum().Name()) {
		note(&f.refused, "the value of %s (it is not in protocol 1.56)", path)
		return false
	}

	f.unknown("the value of "+path, false)
	return true
}

// lacksStorage reports whether a message chooses a storage, and has none that Fjord knows.
func lacksStorage(message protoreflect.MessageDescriptor, has func(protoreflect.FieldDescriptor) bool) bool {
	if message.Fields().ByName("s3") == nil {
		return false
	}

	return !slices.ContainsFunc([]protoreflect.Name{"s3", "gcp", "azure", "aliOSS"}, func(name protoreflect.Name) bool {
		field := message.Fields().ByName(name)
		return field != nil && has(field)
	})
}

func note(list *[]string, format string, args ...any) {
	if len(*list) >= maxFindings {
		return
	}

	text := fmt.Sprintf(format, args...)
	if !slices.Contains(*list, text) {
		*list = append(*list, text)
	}
}

func (f *findings) result() (warnings []string, err error) {
	slices.Sort(f.warnings)
	slices.Sort(f.refused)
	if len(f.refused) > 0 {
		err = fmt.Errorf("%w %s", ErrUnsupported, strings.Join(f.refused, "; "))
	}
	return f.warnings, err
}
