package egress

// The requests for a part of a room are read as those for the whole room, with a source.

import (
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/roomvideo"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

// maxRoutes bounds the work of a component for each change of its room.
const maxRoutes = 64

func invalidField(name string) error {
	return twirp.Errorf(twirp.InvalidArgument, "request has missing or invalid field: %s", name)
}

func validName(name string) bool { return name != "" && len(name) <= livekit.MaxName }

// convert gives a message the fields of another that have the same name and type, because LiveKit's requests and
// outputs name their encoding, storage and outputs alike. A oneof that the message has set stays.
func convert[M proto.Message](to M, from proto.Message) M {
	m := to.ProtoReflect()
	for field, value := range from.ProtoReflect().Range {
		own := m.Descriptor().Fields().ByName(field.Name())
		isShared := own != nil && own.Kind() == field.Kind() && own.Message() == field.Message() && own.IsList() == field.IsList()
		if isShared && (own.ContainingOneof() == nil || m.WhichOneof(own.ContainingOneof()) == nil) {
			m.Set(own, value)
		}
	}
	return to
}

func composite(req proto.Message) *lkpb.RoomCompositeEgressRequest {
	return convert(&lkpb.RoomCompositeEgressRequest{}, req)
}

// withSource reads c as the translation of a request. A nil source is the whole room.
func withSource(c *lkpb.RoomCompositeEgressRequest, original proto.Message, s *source) request {
	if s != nil {
		c.Layout = roomvideo.LayoutSingleSpeaker
	}
	r := readRequest(c)
	r.original, r.source = original, s
	return r
}

func readParticipant(req *lkpb.ParticipantEgressRequest) (request, error) {
	if !validName(req.Identity) {
		return request{}, invalidField("identity")
	}
	return participantRequest(req), nil
}

func participantRequest(req *lkpb.ParticipantEgressRequest) request {
	sources := []lkpb.TrackSource{lkpb.TrackSource_CAMERA, lkpb.TrackSource_MICROPHONE}
	if req.ScreenShare {
		sources = []lkpb.TrackSource{lkpb.TrackSource_SCREEN_SHARE, lkpb.TrackSource_SCREEN_SHARE_AUDIO, lkpb.TrackSource_UNKNOWN}
	}
	s := &source{}
	s.Participant, s.names.Identity = req.Identity, req.Identity
	s.Rules = []component.TrackRule{{Identity: req.Identity, Sources: sources}}
	return withSource(composite(req), req, s)
}

func readTrackComposite(req *lkpb.TrackCompositeEgressRequest) (request, error) {
	s := &source{EndsWithTracks: true}
	if req.AudioTrackId != "" {
		s.Rules = append(s.Rules, component.TrackRule{Kind: sfu.Audio, SID: req.AudioTrackId})
	}
	if req.VideoTrackId != "" {
		s.Rules = append(s.Rules, component.TrackRule{Kind: sfu.Video, SID: req.VideoTrackId})
	}
	if s.Rules == nil {
		return request{}, invalidField("audio_track_id or video_track_id")
	}

	c := composite(req)
	c.AudioOnly, c.VideoOnly = req.VideoTrackId == "", req.AudioTrackId == ""
	return withSource(c, req, s), nil
}

func readTrack(req *lkpb.TrackEgressRequest) (request, error) {
	switch {
	case req.TrackId == "":
		return request{}, invalidField("track_id")
	case req.GetWebsocketUrl() != "":
		return request{}, twirp.Errorf(twirp.Unimplemented, "Fjord does not implement websocket_url; use file")
	case req.GetFile() == nil:
		return request{}, invalidField("output")
	}
	return trackRequest(req), nil
}

func trackRequest(req *lkpb.TrackEgressRequest) request {
	c := composite(req)
	c.FileOutputs = []*lkpb.EncodedFileOutput{convert(&lkpb.EncodedFileOutput{}, req.GetFile())}
	return withSource(c, req, copyOf(component.TrackRule{SID: req.TrackId}))
}

func copyOf(track component.TrackRule) *source {
	return &source{Rules: []component.TrackRule{track}, EndsWithTracks: true, Copies: true}
}

// readMedia reads the source media of StartEgress into c. Unlike those of the older methods, it outlasts its tracks.
func readMedia(c *lkpb.RoomCompositeEgressRequest, media *lkpb.MediaSource) (*source, error) {
	switch {
	case media.Data != nil:
		return nil, twirp.Errorf(twirp.Unimplemented, "Fjord does not implement data tracks (media.data)")
	case media.GetVideos() != nil:
		return nil, twirp.Errorf(twirp.Unimplemented, "Fjord does not implement media.videos")
	}

	audio, err := readAudio(media.Audio)
	if err != nil {
		return nil, err
	}
	s := &source{Rules: audio}

	switch video := media.Video.(type) {
	case *lkpb.MediaSource_VideoTrackId:
		if video.VideoTrackId == "" {
			return nil, invalidField("media.video_track_id")
		}
		s.Rules = append(s.Rules, component.TrackRule{Kind: sfu.Video, SID: video.VideoTrackId})
	case *lkpb.MediaSource_ParticipantVideo:
		identity, shown := video.ParticipantVideo.GetIdentity(), lkpb.TrackSource_CAMERA
		if !validName(identity) {
			return nil, invalidField("media.participant_video.identity")
		}
		if video.ParticipantVideo.PreferScreenShare { // despite its name, LiveKit never shows the camera then
			shown = lkpb.TrackSource_SCREEN_SHARE
		}
		s.Rules, s.names.Identity = append(s.Rules, component.TrackRule{Identity: identity, Sources: []lkpb.TrackSource{shown}}), identity
	}

	if s.Rules == nil {
		return nil, invalidField("media.audio or media.video")
	}
	c.AudioOnly, c.VideoOnly = media.Video == nil, audio == nil
	return s, nil
}

func readAudio(config *lkpb.AudioConfig) (rules []component.TrackRule, _ error) {
	if len(config.GetRoutes()) > maxRoutes {
		return nil, twirp.Errorf(twirp.InvalidArgument, "media.audio.routes may have %d entries", maxRoutes)
	}

	for _, route := range config.GetRoutes() {
		rule := component.TrackRule{Kind: sfu.Audio, SID: route.GetTrackId(), Identity: route.GetParticipantIdentity(), Channel: route.Channel}
		if kind, ok := route.Match.(*lkpb.AudioRoute_ParticipantKind); ok {
			rule.ParticipantKind = new(lkpb.ParticipantInfo_Kind(kind.ParticipantKind))
		}
		switch {
		case route.Exclude || route.TrackName != "":
			return nil, twirp.Errorf(twirp.Unimplemented, "Fjord does not implement exclude and track_name in media.audio.routes")
		case rule.SID == "" && !validName(rule.Identity) && rule.ParticipantKind == nil:
			return nil, invalidField("media.audio.routes.match")
		}
		rules = append(rules, rule)
	}

	if config.GetCaptureAll() {
		rules = append(rules, component.TrackRule{Kind: sfu.Audio})
	}
	return rules, nil
}

// passthrough turns a source of StartEgress into the copy of its one track.
func passthrough(c *lkpb.RoomCompositeEgressRequest, s *source, outputs []*lkpb.Output) (*source, error) {
	switch {
	case s == nil:
		return nil, invalidField("passthrough source")
	case len(s.Rules) != 1 || s.Rules[0].SID == "":
		return nil, invalidField("passthrough track_id")
	case len(outputs) != 1 || outputs[0].GetFile() == nil:
		return nil, invalidField("passthrough outputs")
	case outputs[0].GetFile().FileType != lkpb.EncodedFileType_DEFAULT_FILETYPE:
		return nil, invalidField("passthrough file_type")
	}
	c.Options = nil
	return copyOf(s.Rules[0]), nil
}
