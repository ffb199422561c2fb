package egress

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fjord-media/fjord/internal/component/rtmp"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// repeatRequest adds a request without its secrets to the description of its egress.
func repeatRequest(info *lkpb.EgressInfo, original proto.Message) {
	switch req := redacted(original).(type) {
	case *lkpb.RoomCompositeEgressRequest:
		info.Request = &lkpb.EgressInfo_RoomComposite{RoomComposite: req}
	case *lkpb.ParticipantEgressRequest:
		info.Request = &lkpb.EgressInfo_Participant{Participant: req}
	case *lkpb.TrackCompositeEgressRequest:
		info.Request = &lkpb.EgressInfo_TrackComposite{TrackComposite: req}
	case *lkpb.TrackEgressRequest:
		info.Request = &lkpb.EgressInfo_Track{Track: req}
	case *lkpb.StartEgressRequest:
		info.Request = &lkpb.EgressInfo_Egress{Egress: req}
	}
}

// redacted visits every message of a request, so that it also finds the secrets of outputs that are not used.
func redacted(original proto.Message) proto.Message {
	req := proto.Clone(original).ProtoReflect()
	req.Clear(req.Descriptor().Fields().ByName("webhooks")) // their URLs may have passwords and tokens

	_ = protorange.Range(req, func(path protopath.Values) error { // only the function could fail
		if m, ok := path.Index(-1).Value.Interface().(protoreflect.Message); ok {
			m.SetUnknown(nil) // such as the keys of a store that Fjord does not know
			hideSecrets(m.Interface())
		}
		return nil
	})
	return req.Interface()
}

// hideSecrets uses LiveKit's placeholders.
func hideSecrets(message proto.Message) {
	hide := func(text *string, placeholder string) {
		if *text != "" {
			*text = placeholder
		}
	}

	switch m := message.(type) {
	case *lkpb.S3Upload:
		hide(&m.AccessKey, "{access_key}")
		hide(&m.Secret, "{secret}")
		hide(&m.SessionToken, "{session_token}")
	case *lkpb.GCPUpload:
		hide(&m.Credentials, "{credentials}")
	case *lkpb.StreamOutput:
		for i, url := range m.Urls {
			m.Urls[i] = rtmp.Shown(url)
		}
	case *lkpb.StreamDestination:
		m.Url = rtmp.Shown(m.Url)
	}
}
