package httpapi

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/fjord-media/fjord/http/internal/fields"
)

// componentRule says what a type of component asks for.
type componentRule struct {
	name    string
	options []option
}

// option is one option of a component. Unknown ones are ignored, with a warning.
type option struct {
	name     string
	required bool
	nullable bool
	initial  any
	check    func(v any) (any, bool)
	allowed  string        // what check accepts, for messages
	members  fields.Schema // of an object
	// named puts the allowed values into the error's text. The other options keep Fishjam's text.
	named bool
}

func componentRules(kind any) (componentRule, bool) {
	for _, rule := range allComponentRules() {
		if kind == any(rule.name) {
			return rule, true
		}
	}
	return componentRule{}, false
}

func allComponentRules() []componentRule {
	flag := func(name string, initial bool) option {
		return option{name: name, initial: initial, check: asBoolean, allowed: "true or false"}
	}
	millis := func(name string) option {
		return option{name: name, initial: 15000, check: atLeast(0), allowed: "a whole number of milliseconds, 0 or more"}
	}
	s3 := func(name string) option {
		return option{
			name: name, nullable: true, check: s3Credentials,
			allowed: "an object with the strings accessKeyId, secretAccessKey, region and bucket, and optionally endpoint and sessionToken",
			members: fields.Of("accessKeyId", "secretAccessKey", "region", "bucket", "endpoint", "sessionToken"),
		}
	}
	mode := option{name: "subscribeMode", initial: "auto", check: oneOf("auto", "manual"), allowed: "'auto' or 'manual'"}
	return []componentRule{
		{name: "hls", options: []option{
			flag("lowLatency", false),
			{name: "targetWindowDuration", nullable: true, check: atLeast(1), allowed: "a whole number of seconds, 1 or more"},
			flag("persistent", false), s3("s3"), mode,
		}},
		{name: "rtsp", options: []option{
			{name: "sourceUri", required: true, check: asString, allowed: "a string"},
			{name: "rtpPort", initial: 20000, check: port, allowed: "a port from 1 to 65535"},
			millis("reconnectDelay"), millis("keepAliveInterval"), flag("pierceNat", true),
		}},
		{name: "file", options: []option{
			{name: "filePath", required: true, check: asString, allowed: "a string"},
			{name: "framerate", nullable: true, check: atLeast(-1 << 31), allowed: "a whole number from 1 to 1000", named: true},
			{name: "loop", initial: false, check: asBoolean, allowed: "true or false", named: true},
		}},
		{name: "sip", options: []option{{
			name: "registrarCredentials", required: true, check: asObject,
			allowed: "an object with the strings address, username and password", members: fields.Of("address", "username", "password"),
		}}},
		{name: "recording", options: []option{
			{name: "pathPrefix", nullable: true, check: asString, allowed: "a string"},
			s3("credentials"), mode,
			{name: "format", initial: "msr", check: oneOf("msr", "mp4"), allowed: "'msr' or 'mp4'", named: true},
		}},
	}
}

// fields are those of the options; nil for the zero rule.
func (c componentRule) fields() (s fields.Schema) {
	if len(c.options) > 0 {
		s = fields.Schema{}
	}
	for _, o := range c.options {
		s[o.name] = o.members
	}
	return s
}

// optionFault is why options are refused.
type optionFault struct {
	text  string // of the error
	cause string // for a warning, if the text does not have it
}

func wrongOption(name, allowed string) *optionFault {
	return &optionFault{text: invalidBody, cause: fmt.Sprintf("'%s' must be %s", name, allowed)}
}

// read checks the options.
func (c componentRule) read(p params) (map[string]any, *optionFault) {
	v, ok := p.get("options")
	given, isObject := v.(map[string]any)
	if ok && !isObject {
		return nil, wrongOption("options", "an object")
	}
	options := map[string]any{}
	for _, o := range c.options {
		v, ok := given[o.name]
		switch {
		case !ok && o.required:
			return nil, missingField(o.name)
		case !ok:
			options[o.name] = o.initial
		case v == nil && o.nullable:
			options[o.name] = nil
		default:
			if options[o.name], ok = o.check(v); !ok {
				return nil, o.fault()
			}
		}
	}
	if c.name == "sip" {
		return options, registrarFault(options)
	}
	return options, nil
}

func (o option) fault() *optionFault {
	f := wrongOption("options."+o.name, o.allowed)
	if o.named {
		f.text += ": " + f.cause
	}
	return f
}

func missingField(name string) *optionFault {
	return &optionFault{text: fmt.Sprintf("Required field %q missing", name)}
}

func registrarFault(options map[string]any) *optionFault {
	credentials, _ := options["registrarCredentials"].(map[string]any)
	for _, name := range []string{"address", "username", "password"} {
		v, ok := credentials[name]
		if !ok {
			return missingField(name)
		}
		if _, ok := v.(string); !ok {
			return wrongOption("options.registrarCredentials."+name, "a string")
		}
	}
	return nil
}

// boolean takes the words of booleans, too, as the original does.
func boolean(v any) (value, ok bool) {
	switch v {
	case true, "true":
		return true, true
	case false, "false":
		return false, true
	}
	return false, false
}

func asBoolean(v any) (any, bool) { return second(boolean(v)) }

func second[T any](v T, ok bool) (any, bool) { return v, ok }

func asString(v any) (any, bool) { return second(cast[string](v)) }

func asObject(v any) (any, bool) { return second(cast[map[string]any](v)) }

func cast[T any](v any) (T, bool) {
	t, ok := v.(T)
	return t, ok
}

// atLeast takes integers of at least least, round floats, and either as text.
func atLeast(least int) func(any) (any, bool) {
	return func(v any) (any, bool) {
		text, ok := v.(string)
		if n, isNumber := v.(json.Number); isNumber {
			text, ok = string(n), true
		}
		if !ok {
			return nil, false
		}
		if n, err := strconv.Atoi(text); err == nil {
			return n, n >= least
		}
		f, err := strconv.ParseFloat(text, 64)
		n := int(f)
		_, isNumber := v.(json.Number)
		return n, isNumber && err == nil && float64(n) == f && n >= least
	}
}

func port(v any) (any, bool) {
	n, ok := atLeast(1)(v)
	if !ok || n.(int) > 65535 {
		return nil, false
	}
	return n, true
}

func oneOf(words ...string) func(any) (any, bool) {
	return func(v any) (any, bool) {
		for _, word := range words {
			if v == any(word) {
				return word, true
			}
		}
		return nil, false
	}
}

func s3Credentials(v any) (any, bool) {
	fields, ok := v.(map[string]any)
	for _, name := range []string{"accessKeyId", "secretAccessKey", "region", "bucket"} {
		if _, isString := fields[name].(string); !isString {
			return nil, false
		}
	}
	for _, name := range []string{"endpoint", "sessionToken"} {
		_, isString := fields[name].(string)
		ok = ok && (isString || fields[name] == nil)
	}
	return fields, ok
}
