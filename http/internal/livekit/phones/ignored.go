package phones

import (
	"log/slog"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// isIgnored reports whether a field of a request has no effect.
func isIgnored(f protoreflect.FieldDescriptor) bool {
	message := string(f.ContainingMessage().Name())
	switch f.Name() {
	case "attributes_to_headers", "auth_realm", "codecs", "destination", "destination_country", "display_name", "from_host", "krisp_enabled", "media_timeout",
		"no_randomness", "only_listed_codecs", "play_dialtone", "play_ringtone", "room_preset", "sip_from_header", "sip_request_uri", "sip_to_header":
		return true
	case "headers", "ringing_timeout":
		return message == "SIPInboundTrunkInfo"
	case "media", "media_encryption":
		return strings.HasPrefix(message, "SIPDispatchRule")
	}
	return false
}

// ignoredIn lists the paths of the ignored fields that a message has.
func ignoredIn(m protoreflect.Message) (paths []string) {
	m.Range(func(f protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		if isIgnored(f) {
			paths = append(paths, string(f.Name()))
		} else if f.Message() != nil && !f.IsList() && !f.IsMap() {
			for _, inner := range ignoredIn(value.Message()) {
				paths = append(paths, string(f.Name())+"."+inner)
			}
		}
		return true
	})
	slices.Sort(paths)
	return paths
}

// warn logs the fields that have no effect. Twirp's responses have no place for warnings.
func (a API) warn(request proto.Message) {
	m := request.ProtoReflect()
	if fields := strings.Join(ignoredIn(m), " "); fields != "" {
		name := string(m.Descriptor().Name())
		a.Warnings.Log(slog.LevelWarn, name+fields, "Fjord ignores fields of a request to LiveKit's SIP service", "request", name, "fields", fields)
	}
}
