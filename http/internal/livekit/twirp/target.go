package twirp

import (
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// targetFields are all that the audit log takes from a request or a response. A field with the name of its
// message counts only there. Ids come first, so that a long name displaces none.
var targetFields = [...]struct {
	label   string
	field   protoreflect.Name
	message protoreflect.Name
}{
	{"egress", "egress_id", ""}, {"ingress", "ingress_id", ""}, {"dispatch", "dispatch_id", ""}, {"dispatch", "id", "AgentDispatch"},
	{"trunk", "sip_trunk_id", ""}, {"rule", "sip_dispatch_rule_id", ""}, {"call", "sip_call_id", ""}, {"track", "track_sid", ""},
	{"identity", "identity", ""}, {"identity", "participant_identity", ""},
	{"room", "room", ""}, {"room", "room_name", ""}, {"room", "name", "CreateRoomRequest"}, {"destination", "destination_room", ""},
}

// target has a value for each of targetFields.
type target [len(targetFields)]string

func (t *target) add(message proto.Message) {
	m := message.ProtoReflect()
	for i, wanted := range targetFields {
		field := m.Descriptor().Fields().ByName(wanted.field)
		isText := field != nil && field.Kind() == protoreflect.StringKind && !field.IsList()
		if isText && t[i] == "" && (wanted.message == "" || wanted.message == m.Descriptor().Name()) {
			t[i] = fmt.Sprintf("%.150s", m.Get(field).String())
		}
	}
}

// String quotes a value that could pass for several.
func (t *target) String() string {
	var parts []string
	for i, value := range t {
		if strings.ContainsAny(value, ` ="`) {
			value = strconv.Quote(value)
		}
		if value != "" {
			parts = append(parts, targetFields[i].label+"="+value)
		}
	}
	return strings.Join(parts, " ")
}
