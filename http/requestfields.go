package httpapi

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/internal/fields"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/room"
)

// fieldsOf are the fields that a route reads from its body or query; nil if it reads none.
func fieldsOf(method, route string, p params) fields.Schema {
	switch method + " " + strings.TrimPrefix(route, "/cluster/nodes/:node") {
	case "POST /room":
		s := fields.Schema{}
		for _, f := range roomFields {
			s[f.name] = nil
		}
		return s
	case "POST /room/:room_id/peer":
		s := peerFields()
		s["type"], s["options"]["enableSimulcast"] = nil, nil
		s["exempt"], s["options"]["exempt"] = nil, nil
		s["region"], s["options"]["region"] = nil, nil
		maps.Copy(s["options"], fields.Schema{"metadata": nil, "subscribeMode": nil, "output": fields.Of("audioFormat", "audioSampleRate")})
		return s
	case "POST /room/:room_id/peer/:id/subscribe_peer", "POST /room/:room_id/peer/:id/unsubscribe_peer":
		return fields.Of("peer_id")
	case "POST /room/:room_id/peer/:id/subscribe_tracks", "POST /room/:room_id/peer/:id/unsubscribe_tracks":
		return fields.Of("track_ids")
	case "PATCH /room/:room_id/peer/:id":
		return peerFields()
	case "DELETE /room/:room_id/peer/:id":
		return fields.Of("reason")
	case "PATCH /room/:room_id/peer/:id/track/:track_id":
		return fields.Of("muted")
	case "POST /room/:room_id/message", "POST /room/:room_id/peer/:id/message":
		return fields.Of("message")
	case "POST /room/:room_id/component":
		given, _ := p.get("type")
		kind, _ := given.(string)
		return fields.Schema{"type": nil, "options": optionFields(kind)}
	case "POST /room/:room_id/component/:id/subscribe":
		return fields.Of("origins")
	case "POST /sip/:room_id/:component_id/call":
		return fields.Of("phoneNumber")
	case "POST /sip/:room_id/:component_id/dtmf", "POST /telephony/call/:id/dtmf":
		return fields.Of("digits")
	case "POST /telephony/trunk", "PUT /telephony/trunk/:id":
		return fields.Of("direction", "name", "metadata", "numbers", "username", "password", "allowedAddresses", "allowedCallers", "maxCallSeconds", "address", "transport", "headers",
			"headersToAttributes", "includeHeaders", "register", "mediaEncryption", "authUsername", "certificateFingerprint")
	case "POST /telephony/rule":
		return fields.Of("name", "metadata", "trunkIds", "numbers", "callers", "pin", "roomId", "roomPrefix", "createRoom", "hidePhoneNumber", "attributes")
	case "POST /telephony/call":
		return fields.Of("trunkId", "phoneNumber", "callerId", "roomId", "createRoom", "identity", "name", "metadata", "attributes", "hidePhoneNumber",
			"headers", "digits", "ringingSeconds", "maxCallSeconds")
	case "POST /telephony/call/:id/transfer":
		return fields.Of("to", "headers", "ringingSeconds")
	case "PATCH /room/:room_id/meeting":
		return toolFields(admit.Configure)
	case "POST /room/:room_id/mute_all", "POST /room/:room_id/unmute_all":
		return toolFields(admit.MuteAll)
	case "POST /drain":
		return fields.Of("timeout", "stay", "move", "remove", "copy", "copyTo", "discard")
	case "PUT /log/level":
		return fields.Of("level")
	case "POST /webhooks/retry":
		return fields.Of("receiver")
	case "POST /room/:room_id/invitation":
		return fields.Of("validSeconds", "permanent", "host", "chat", "viewer")
	case "POST /room/:room_id/revoke_invitations":
		return fields.Of("validSeconds", "permanent", "chat")
	case "POST /hls/:room_id/url", "POST /recording/:recording_id/url", "POST " + localRecordingPath + "/:filename/url":
		return fields.Of("validSeconds")
	case "DELETE /recording/:recording_id":
		return fields.Of("force", "node")
	case "DELETE " + localRecordingPath:
		return fields.Of("force")
	}
	return nil
}

// toolFields is nil for a host tool without fields.
func toolFields(tool admit.Tool) fields.Schema {
	switch tool {
	case admit.Configure:
		return fields.Of(admit.Locked, admit.WaitingRoom, admit.JoinMuted, admit.JoinMutedAbove)
	case admit.MuteAll, admit.UnmuteAll:
		return fields.Of("except")
	default:
		return nil
	}
}

// optionFields is nil for an unknown type of component.
func optionFields(kind string) fields.Schema {
	names := room.ComponentOptionNames(kind)
	if len(names) == 0 {
		return nil
	}
	s := fields.Schema{}
	for name, members := range names {
		if s[name] = nil; members != nil {
			s[name] = fields.Of(members...)
		}
	}
	return s
}

// peerFields may be beside or among the options.
func peerFields() fields.Schema {
	s := fields.Schema{"identity": nil, "attributes": nil, "hidden": nil, "permissions": permissionFields()}
	s["options"] = maps.Clone(s)
	return s
}

func permissionFields() fields.Schema {
	return fields.Of(slices.Collect(maps.Keys(new(room.Permissions).ByName()))...)
}

// checkFields warns of what a request sends but its route does not read. It refuses nothing,
// because Fishjam accepts such requests.
func (a *api) checkFields(c *gin.Context) {
	p := paramsOf(c.Request)
	if len(p.body)+len(p.query) == 0 && !p.ignored {
		return
	}
	known := fieldsOf(c.Request.Method, c.FullPath(), p)
	if known == nil {
		return
	}
	warnings := known.Warnings(p.query, "_format")
	if p.ignored {
		warnings = append(warnings, ignoredBody(known))
	} else {
		warnings = append(warnings, known.Warnings(p.body, "_format", "_method")...)
	}
	for _, text := range warnings {
		a.errors.warn(c, text)
	}
}

func ignoredBody(known fields.Schema) string {
	return "the body is ignored; send " + strings.Join(slices.Sorted(maps.Keys(known)), ", ") +
		" in a JSON object, with Content-Type: application/json"
}

// isIgnored reports whether a body has content from which no fields are read. That includes JSON
// sent as a form, which is curl's default.
func isIgnored(kind bodyKind, body []byte) bool {
	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte(byteOrderMark)))
	switch {
	case len(body) == 0, string(body) == "null", string(body) == "{}":
		return false
	case kind == jsonBody:
		return body[0] != '{'
	case kind == formBody:
		return bytes.ContainsAny(body[:1], `{["'`)
	}
	return kind == otherBody
}
