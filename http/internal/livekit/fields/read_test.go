package fields

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func varint(number protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, number, protowire.VarintType), value)
}

func nested(number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
}

// example sets one field, in protobuf and in JSON.
func example(m protoreflect.MessageDescriptor, e entry) (binary []byte, value string) {
	field := m.Fields().ByName(protoreflect.Name(e.name))
	switch {
	case field == nil:
		return varint(e.number, 1), "1"
	case field.IsMap():
		return nested(field.Number(), nested(1, []byte("a"))), `{"a":"b"}`
	case field.Message() != nil && field.Message().Name() == "Duration":
		return nested(field.Number(), varint(1, 1)), `"1s"`
	case field.IsList():
		return nested(field.Number(), varint(9, 1)), `[{"a":1}]`
	case field.Message() != nil:
		return nested(field.Number(), varint(9, 1)), `{"a":1}`
	case field.Kind() == protoreflect.StringKind:
		return nested(field.Number(), []byte("a")), `"a"`
	case field.Kind() == protoreflect.BytesKind:
		return nested(field.Number(), []byte("a")), `"YQ=="`
	case field.Kind() == protoreflect.BoolKind:
		return varint(field.Number(), 1), "true"
	}
	return varint(field.Number(), 1), "1"
}

func TestFieldsGetTheirTreatment(t *testing.T) {
	for m := range requests() {
		for _, e := range entriesOf(m) {
			if e.note == "" {
				continue
			}

			expect := func(warnings []string, err error) {
				t.Helper()
				refused := errors.Is(err, ErrUnsupported) && strings.Contains(err.Error(), e.name+" ("+e.note)
				if (e.treatment == refuses) != refused || (err != nil && !refused) || (e.treatment == approximates) != (len(warnings) == 1) {
					t.Errorf("%s %s %s: %q, %v", m.Name(), e.treatment, e.name, warnings, err)
				}
			}
			binary, value := example(m, e)
			expect(ReadProtobuf(binary, dynamicpb.NewMessage(m)))
			expect(ReadJSON(fmt.Appendf(nil, `{%q:%s}`, e.name, value), dynamicpb.NewMessage(m)))
		}
	}
}

func expectFindings(t *testing.T, read func([]byte, proto.Message) ([]string, error), cases map[string]string) {
	t.Helper()
	for body, want := range cases {
		warnings, err := read([]byte(body), &lkpb.CreateSIPParticipantRequest{})
		got := fmt.Sprint(warnings, " ", err)
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%q: %s, want %s", body, got, want)
		}
	}
}

const (
	accepted = "[] <nil>"
	warned   = "is unknown to Fjord, and is ignored] <nil>"
)

func TestLaterProtocolInProtobuf(t *testing.T) {
	const trunk, transport, displayName, dialtone = 20, 2, 21, 28
	expectFindings(t, ReadProtobuf, map[string]string{
		string(nested(trunk, nested(99, []byte("hunter2")))): "trunk.99 " + warned,
		string(append(varint(98, 0), varint(99, 1)...)):      "99 " + warned,
		string(nested(trunk, varint(transport, 9))):          "not implement the value of trunk.transport",
		string(varint(99, 0)):                                warned,
		string(nested(99, nil)):                              warned,
		string(nested(displayName, nil)):                     accepted,
		string(varint(dialtone, 0)):                          accepted,
	})
}

func TestLaterProtocolInJSON(t *testing.T) {
	expectFindings(t, ReadJSON, map[string]string{
		`{"trunk":{"authPasword":"hunter2"}}`:  `not implement the field "trunk.authPasword"`,
		`{"ROOMNAME":"a"}`:                     `not implement the field "ROOMNAME"`,
		`{"later":{"a":[0]}}`:                  warned,
		`{"later":"LATER_ON"}`:                 warned,
		`{"trunk":{"transport":"hunter2"}}`:    "not implement the value of trunk.transport",
		`{"trunk":{"transport":9}}`:            "not implement the value of trunk.transport",
		`{"toUserOverride":"hunter2"}`:         "not implement to_user_override",
		`{"later":{"a":0,"b":[],"c":false}}`:   warned,
		`{"headers":{"X-A":"b"},"later":null}`: warned,
		`{"dialtone":"SIP_DIALTONE_DISABLED","media":{"mediaTimeout":"0s"},"sipToHeader":{}}`: accepted,
	})
}

func TestOnlyALostRestrictionOrStorageIsRefused(t *testing.T) {
	type egress = lkpb.RoomCompositeEgressRequest
	for _, c := range []struct {
		into       proto.Message
		body, want string
	}{
		{&lkpb.ListRoomsRequest{}, `{"limit":10}`, warned},
		{&lkpb.DeleteRoomRequest{}, `{"name":"a","room":"a"}`, warned},
		{&lkpb.CreateSIPParticipantRequest{}, `{"from":"+15550100"}`, warned},
		{&lkpb.CreateSIPParticipantRequest{}, `{"attributes":{"a":"b"}}`, warned},
		{&egress{}, `{"file":{},"options":{"width":640}}`, warned},
		{&egress{}, `{"file":{},"preset":"H264_432P_30"}`, warned},
		{&lkpb.CreateAgentDispatchRequest{}, `{"thread_session_channel":"a"}`, warned},
		{&lkpb.CreateSIPInboundTrunkRequest{}, `{"trunk":{"ringingTimeout":"30s"}}`, "at most 60 s] <nil>"},

		{&lkpb.CreateRoomRequest{}, `{"maxParticipant":2}`, "did you mean max_participants?"},
		{&lkpb.CreateRoomRequest{}, `{"maxParticipant":2,"maxParticipants":2}`, warned},
		{&lkpb.CreateRoomRequest{}, `{"maxParticipant":0}`, warned},
		{&lkpb.CreateIngressRequest{}, `{"enabld":false}`, "did you mean enabled?"},
		{&lkpb.UpdateParticipantRequest{}, `{"permissions":{"canPublish":false}}`, "did you mean permission?"},
		{&lkpb.UpdateParticipantRequest{}, `{"permision":{}}`, "did you mean permission?"},
		{&lkpb.UpdateParticipantRequest{}, `{"permissions":null}`, warned},
		{&lkpb.UpdateParticipantRequest{}, `{"canPublish":false}`, "did you mean permission.canPublish?"},
		{&lkpb.UpdateParticipantRequest{}, `{"can_subscribe":false}`, "did you mean permission.can_subscribe?"},
		{&lkpb.UpdateParticipantRequest{}, `{"canPublish":false,"permission":{}}`, warned},
		{&egress{}, `{"file":{"backblaze":{"key":"a"}}}`, "may name a storage"},
		{&egress{}, `{"file":{"later":true,"s3":{"bucket":"a"}}}`, warned},
		{&egress{}, `{"file":{"later":false}}`, warned},
		{&lkpb.UpdateParticipantRequest{}, `{"permission":{"canPublishSources":["camera"]}}`, "not implement the value of permission.can_publish_sources"},
		{&lkpb.UpdateParticipantRequest{}, `{"permission":{"canPublishSources":[9]}}`, "not implement the value of permission.can_publish_sources"},
		{&lkpb.CreateSIPParticipantRequest{}, `{"mediaEncryption":"LATER"}`, "not implement the value of media_encryption"},
	} {
		warnings, err := ReadJSON([]byte(c.body), c.into)
		if got := fmt.Sprint(warnings, " ", err); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", c.body, got, c.want)
		}
	}

	if _, err := ReadProtobuf(nested(99, nested(1, []byte("a"))), &lkpb.StorageConfig{}); !errors.Is(err, ErrUnsupported) {
		t.Errorf("a storage of a later protocol: %v", err)
	}

	var later egress
	if warnings, err := ReadJSON([]byte(`{"preset":99}`), &later); err != nil || len(warnings) != 1 || later.Options != nil {
		t.Errorf("a preset of a later protocol gives %v: %q, %v", &later, warnings, err)
	}
}

func TestFindingsAreBounded(t *testing.T) {
	var body []byte
	for number := range protowire.Number(100) {
		body = append(body, varint(100+number, uint64(number%10/9))...)
	}

	warnings, err := ReadProtobuf(body, &lkpb.StorageConfig{})
	if len(warnings) != maxFindings || strings.Count(fmt.Sprint(err), "number") != maxFindings {
		t.Error(warnings, err)
	}
}
