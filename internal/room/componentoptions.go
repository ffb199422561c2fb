package room

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/component"
)

// option is one option of a component.
type option struct {
	name     string
	required bool
	notNull  bool // Fishjam refuses null for it; for any other option, null is the same as leaving it out
	sparse   bool // the result lacks it unless it is given
	initial  any
	check    func(v any) (any, bool)
	allowed  string   // what check accepts, for messages
	members  []string // of an object
}

// optionsOf is nil for an unknown type of component.
func optionsOf(kind string) []option {
	flag := func(name string, initial bool) option {
		return option{name: name, initial: initial, check: asBoolean, allowed: "true or false"}
	}
	fishjamFlag := func(name string, initial bool) option {
		o := flag(name, initial)
		o.notNull = true
		return o
	}
	millis := func(name string) option {
		return option{name: name, notNull: true, initial: 15000, check: between(0, math.MaxInt), allowed: "a whole number of milliseconds, 0 or more"}
	}
	s3 := func(name string) option {
		return option{
			name: name, check: s3Credentials,
			allowed: "an object with the strings accessKeyId, secretAccessKey, region and bucket, and optionally endpoint and sessionToken",
			members: []string{"accessKeyId", "secretAccessKey", "region", "bucket", "endpoint", "sessionToken"},
		}
	}
	mode := option{name: "subscribeMode", initial: "auto", check: oneOf("auto", "manual"), allowed: "'auto' or 'manual'"}
	fishjamMode := mode
	fishjamMode.notNull = true
	switch kind {
	case ComponentHLS:
		return []option{
			fishjamFlag("lowLatency", false),
			{name: "targetWindowDuration", check: between(1, math.MaxInt), allowed: "a whole number of seconds, 1 or more"},
			fishjamFlag("persistent", false), s3("s3"), fishjamMode, flag("transcode", false),
		}
	case ComponentRTSP:
		return []option{
			{name: "sourceUri", required: true, check: as[string], allowed: "a string"},
			{name: "rtpPort", notNull: true, initial: 20000, check: between(1, 65535), allowed: "a port from 1 to 65535"},
			millis("reconnectDelay"), millis("keepAliveInterval"), fishjamFlag("pierceNat", true), sparseFlag(AnyCodecOption),
			{name: "transport", check: oneOf("auto", "tcp", "udp"), allowed: "'auto', 'tcp' or 'udp'"},
			{name: "certificateFingerprint", check: fingerprint, allowed: "a SHA-256 fingerprint of 64 hexadecimal digits"},
		}
	case ComponentFile:
		return []option{
			{name: "filePath", required: true, check: as[string], allowed: "a string"},
			// The component checks the range itself, because Fishjam has a separate error for it.
			{name: "framerate", check: asNumber, allowed: "a number from 0.01 to 1000"},
			flag("loop", false),
		}
	case ComponentSIP:
		return []option{
			{
				name: "registrarCredentials", required: true, check: as[map[string]any],
				allowed: "an object with the strings address, username and password", members: registrarFields(),
			},
			{name: "callerId", check: phoneNumber, allowed: "a string with a phone number"},
			{name: "register", check: asBoolean, allowed: "true or false"},
			{name: "transport", check: oneOf("udp", "tcp", "tls"), allowed: "'udp', 'tcp' or 'tls'"},
			{name: "certificateFingerprint", check: fingerprint, allowed: "a SHA-256 fingerprint of 64 hexadecimal digits"},
		}
	case ComponentRecording:
		return append([]option{
			{name: "pathPrefix", check: as[string], allowed: "a string"},
			s3("credentials"), fishjamMode,
			{name: "format", initial: "msr", check: oneOf("msr", "mp4", "webm"), allowed: "'msr', 'mp4' or 'webm'"},
			flag("compose", false), {name: "meetingFile", sparse: true, check: asBoolean, allowed: "true or false"},
		}, meetingOptions()...)
	case ComponentRTMP:
		return append([]option{{name: "urls", required: true, check: streamURLs, allowed: "a list of 1 to 8 strings"}, mode}, encodingOptions()...)
	}
	return nil
}

// ComponentOptionNames lists the options of a type of component, each with its fields if it is an
// object. It is empty for an unknown type.
func ComponentOptionNames(kind string) map[string][]string {
	names := map[string][]string{}
	for _, o := range optionsOf(kind) {
		names[o.name] = o.members
	}
	return names
}

// ReadComponentOptions validates the options of a component, fills in the defaults and drops unknown
// fields. It accepts its own result. Its error is an *InputError.
func ReadComponentOptions(kind string, v any) (map[string]any, error) {
	given, isObject := v.(map[string]any)
	if !isObject {
		return nil, Invalid("options", "an object", v)
	}
	options, known := map[string]any{}, optionsOf(kind)
	if _, isEgress := given[component.EgressOption].(string); isEgress && kind == ComponentHLS && given["playlist"] != nil {
		known = append(known, segmentOptions()...)
	}
	for _, o := range known {
		v, ok := given[o.name]
		ok = ok && (v != nil || o.notNull || o.required)
		switch {
		case !ok && o.required:
			return nil, &InputError{Fault: FieldMissing, Field: o.name}
		case !ok && o.sparse:
		case !ok:
			options[o.name] = o.initial
		default:
			if options[o.name], ok = o.check(v); !ok {
				if o.name == "urls" { // they have stream keys
					v = "another value"
				}
				return nil, Invalid("options."+o.name, o.allowed, v)
			}
		}
	}
	if name, fault := component.Options(options).SealedOption(); fault != nil { // a restart would decrypt it for the caller
		return nil, Invalid("options."+name, "a secret in clear text", "a sealed one")
	}
	if text, ok := given[component.EgressOption].(string); ok {
		options[component.EgressOption] = text
		if given[component.KeepExistingOption] == true {
			options[component.KeepExistingOption] = true
		}
	}
	if text, ok := given[component.SelectionOption].(string); ok {
		options[component.SelectionOption] = text
	}
	if kind == ComponentRecording && given[component.HostOption] == true {
		options[component.HostOption] = true
	}
	if kind == ComponentRecording {
		if err := completeMeetingOptions(options); err != nil {
			return nil, err
		}
	}
	if (options["compose"] == true || options["meetingFile"] == true) && options["format"] == "msr" { // Fishjam's converter reads every file of the report
		if format := given["format"]; format != nil {
			return nil, Invalid("options.format", "'mp4' or 'webm' with 'compose' or 'meetingFile'", format)
		}
		options["format"] = "mp4"
	}
	if credentials, ok := options["registrarCredentials"].(map[string]any); ok {
		return options, checkRegistrar(credentials)
	}
	return options, nil
}

func registrarFields() []string { return []string{"address", "username", "password"} }

func checkRegistrar(credentials map[string]any) error {
	for _, name := range registrarFields() {
		v, ok := credentials[name]
		if !ok {
			return &InputError{Fault: FieldMissing, Field: name}
		}
		if _, ok := v.(string); !ok {
			return Invalid("options.registrarCredentials."+name, "a string", v)
		}
	}
	return nil
}

func phoneNumber(v any) (any, bool) {
	text, _ := v.(string)
	number, err := component.PhoneNumber(text)
	return number, err == nil
}

func asBoolean(v any) (any, bool) { return ReadBoolean(v) }

// asNumber accepts finite numbers, also as text. A whole one becomes an int.
func asNumber(v any) (any, bool) {
	if n, ok := jsonvalue.Integer(v); ok {
		return n, true
	}
	switch v.(type) {
	case float64, string, json.Number:
		f, err := strconv.ParseFloat(fmt.Sprint(v), 64)
		return f, err == nil && !math.IsNaN(f) && !math.IsInf(f, 0)
	}
	return nil, false
}

func as[T any](v any) (any, bool) {
	t, ok := v.(T)
	return t, ok
}

func between(least, most int) func(any) (any, bool) {
	return func(v any) (any, bool) {
		n, ok := jsonvalue.Integer(v)
		return n, ok && least <= n && n <= most
	}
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

// fingerprint accepts a SHA-256 hash in hexadecimal, also with the colons that openssl prints.
func fingerprint(v any) (any, bool) {
	text, _ := v.(string)
	sum, err := hex.DecodeString(strings.ReplaceAll(text, ":", ""))
	return hex.EncodeToString(sum), err == nil && len(sum) == sha256.Size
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
