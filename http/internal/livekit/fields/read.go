package fields

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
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
	return new(findings).readJSON(body, into)
}

// ReadClaim is ReadJSON for a claim of a token.
func ReadClaim(text []byte, into proto.Message) error {
	_, err := (&findings{hasDefaults: true}).readJSON(text, into)
	return err
}

// findings are what Fjord does not follow in a request.
type findings struct {
	// hasDefaults says that the text may have fields that the user has not set, as the tokens of the JavaScript SDK do.
	hasDefaults       bool
	refused, warnings []string
}

func (f *findings) readJSON(body []byte, into proto.Message) ([]string, error) {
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

// known notes a field of the table that has a value.
func (f *findings) known(e entry, parent string) {
	switch e.treatment {
	case refuses:
		note(&f.refused, "%s%s (%s)", parent, e.name, e.note)
	case approximates:
		note(&f.warnings, "Fjord may deviate from %s%s: %s", parent, e.name, e.note)
	}
}

// unknown notes a field of a later protocol, or a misspelt one. An SDK may send it empty without being asked to.
func (f *findings) unknown(description string, isSet bool) {
	if isSet {
		note(&f.refused, "%s (it is not in protocol 1.56)", description)
	} else {
		note(&f.warnings, "%s is unknown to Fjord, and is ignored", description)
	}
}

func (f *findings) unknownValue(path string) {
	note(&f.refused, "the value of %s (it is not in protocol 1.56)", path)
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
