package httpapi_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
)

func (d description) resolve(s schema) schema {
	if name, ok := strings.CutPrefix(s.Ref, "#/components/schemas/"); ok {
		return d.Components.Schemas[name]
	}
	return s
}

// sample is a value of a schema, with only the required fields. Its strings are valid as a phone
// number or, with a pattern, as a fingerprint.
func (d description) sample(s schema) any {
	switch s = d.resolve(s); {
	case len(s.Enum) > 0:
		return s.Enum[0]
	case s.Minimum != nil:
		return *s.Minimum
	case s.Pattern != "":
		return strings.Repeat("ab", 32)
	case s.Type == "array":
		return []any{"123"}
	case s.Type == "boolean":
		return true
	case s.Type == "string":
		return "123"
	}
	object := map[string]any{}
	for _, name := range s.Required {
		object[name] = d.sample(s.Properties[name])
	}
	return object
}

func TestOpenAPIHasEveryComponentOption(t *testing.T) {
	d := readDescription(t)
	var kinds []string
	for _, alternative := range d.Components.Schemas["NewComponent"].OneOf {
		request := d.resolve(alternative)
		kind, options := fmt.Sprint(d.sample(request.Properties["type"])), d.resolve(request.Properties["options"])
		kinds = append(kinds, kind)
		known := room.ComponentOptionNames(kind)
		if got, want := slices.Sorted(maps.Keys(options.Properties)), slices.Sorted(maps.Keys(known)); !slices.Equal(got, want) {
			t.Errorf("%s: the document has the options %q, the server %q", kind, got, want)
		}
		for name, s := range options.Properties {
			t.Run(kind+"/"+name, func(t *testing.T) {
				if got := slices.Sorted(maps.Keys(d.resolve(s).Properties)); !slices.Equal(got, slices.Sorted(slices.Values(known[name]))) {
					t.Errorf("the document has the fields %q, the server %q", got, known[name])
				}
				d.checkOption(t, kind, options, name)
			})
		}
	}
	if want := []string{room.ComponentHLS, room.ComponentRTSP, room.ComponentFile, room.ComponentSIP, room.ComponentRecording, room.ComponentRTMP}; !slices.Equal(kinds, want) {
		t.Errorf("the types are %q, want %q", kinds, want)
	}
}

// omitted stands for an option that a request leaves out.
type omitted struct{}

// checkOption compares what the document says about an option with what the server accepts.
func (d description) checkOption(t *testing.T, kind string, options schema, name string) {
	t.Helper()
	s := d.resolve(options.Properties[name])
	read := func(v any) (any, error) {
		given, _ := d.sample(options).(map[string]any)
		if _, needsIt := options.Properties["meetingFile"]; needsIt && !slices.Contains([]string{"meetingFile", "format", "compose"}, name) {
			given["meetingFile"], given["audioOnly"] = true, name == "container"
		}
		if given[name] = v; v == (omitted{}) {
			delete(given, name)
		}
		result, err := room.ReadComponentOptions(kind, given)
		return result[name], err
	}
	expect := func(v any, accepted bool) {
		t.Helper()
		if _, err := read(v); (err == nil) != accepted {
			t.Errorf("%#v: the document says accepted = %t, the server says %v", v, accepted, err)
		}
	}
	expect(d.sample(s), true)
	expect(nil, s.Nullable)
	expect(omitted{}, !slices.Contains(options.Required, name))
	for _, v := range s.Enum {
		expect(v, true)
	}
	if s.Type == "integer" {
		expect(*s.Minimum-1, false)
		expect(*s.Minimum+0.5, false)
		expect(1e9, s.Maximum == nil)
	}
	if s.Maximum != nil && s.Type == "integer" {
		expect(*s.Maximum, true)
		expect(*s.Maximum+1, false)
	}

	_, err := read([]any{})
	refusal, ok := errors.AsType[*room.InputError](err)
	if !ok {
		t.Fatalf("a list is refused with %v", err)
	}
	for _, word := range regexp.MustCompile(`'(\w+)'`).FindAllStringSubmatch(refusal.Expected, -1) {
		if !slices.Contains(s.Enum, any(word[1])) {
			t.Errorf("the enum %v lacks %s", s.Enum, word[1])
		}
	}
	_, stated, _ := strings.Cut(s.Description, "Default: ")
	if initial, _ := read(omitted{}); initial != nil && stated != fmt.Sprint(initial, ".") || initial == nil && stated != "" {
		t.Errorf("the default is %v, the description is %q", initial, s.Description)
	}
}

// TestOpenAPISuitsGenerators checks the served document for what makes generated types useless.
func TestOpenAPISuitsGenerators(t *testing.T) {
	response := drive(t, newTestAPI(func(o *httpapi.Options) { o.Release = "v1.2.3" }), "GET", "/openapi.json", "")
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	var document map[string]any
	if err != nil || json.Unmarshal(text, &document) != nil {
		t.Fatal("the document is unreadable: ", err)
	}
	if info, _ := document["info"].(map[string]any); info["version"] != "v1.2.3" {
		t.Errorf("the version is %v, want the node's", info["version"])
	}
	var walk func(at string, v any)
	walk = func(at string, v any) {
		list, _ := v.([]any)
		for i, element := range list {
			walk(fmt.Sprint(at, "/", i), element)
		}
		s, _ := v.(map[string]any)
		if s["type"] == "object" && s["properties"] == nil && s["additionalProperties"] == nil {
			t.Errorf("%s has neither properties nor additionalProperties, so it would accept no field", at)
		}
		if _, ok := s["default"]; ok && strings.HasPrefix(at, "/components/") {
			t.Errorf("%s has a default, so openapi-typescript would require it: state it in the description", at)
		}
		for name, child := range s {
			walk(at+"/"+name, child)
		}
	}
	walk("", document)
}
