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

// encodedRequest has the fields that the requests for participants, tracks and rooms share.
type encodedRequest interface {
	proto.Message
	GetRoomName() string
	GetPreset() lkpb.EncodingOptionsPreset
	GetAdvanced() *lkpb.EncodingOptions
	GetWebhooks() []*lkpb.WebhookConfig
}

// composite has no outputs yet.
func composite(req encodedRequest) *lkpb.RoomCompositeEgressRequest {
	c := &lkpb.RoomCompositeEgressRequest{
		RoomName: req.GetRoomName(), Webhooks: req.GetWebhooks(), Options: &lkpb.RoomCompositeEgressRequest_Preset{Preset: req.GetPreset()},
	}
	if req.GetAdvanced() != nil {
		c.Options = &lkpb.RoomCompositeEgressRequest_Advanced{Advanced: req.GetAdvanced()}
	}
	return c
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

	c := composite(req)
	c.FileOutputs, c.StreamOutputs, c.SegmentOutputs, c.ImageOutputs = req.FileOutputs, req.StreamOutputs, req.SegmentOutputs, req.ImageOutputs
	return withSource(c, req, s)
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
	c.FileOutputs, c.StreamOutputs, c.SegmentOutputs, c.ImageOutputs = req.FileOutputs, req.StreamOutputs, req.SegmentOutputs, req.ImageOutputs
	switch o := req.Output.(type) {
	case *lkpb.TrackCompositeEgressRequest_File:
		c.Output = &lkpb.RoomCompositeEgressRequest_File{File: o.File}
	case *lkpb.TrackCompositeEgressRequest_Stream:
		c.Output = &lkpb.RoomCompositeEgressRequest_Stream{Stream: o.Stream}
	case *lkpb.TrackCompositeEgressRequest_Segments:
		c.Output = &lkpb.RoomCompositeEgressRequest_Segments{Segments: o.Segments}
	}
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
	direct := req.GetFile()
	file := &lkpb.EncodedFileOutput{Filepath: direct.Filepath}
	switch o := direct.Output.(type) {
	case *lkpb.DirectFileOutput_S3:
		file.Output = &lkpb.EncodedFileOutput_S3{S3: o.S3}
	case *lkpb.DirectFileOutput_Gcp:
		file.Output = &lkpb.EncodedFileOutput_Gcp{Gcp: o.Gcp}
	case *lkpb.DirectFileOutput_Azure:
		file.Output = &lkpb.EncodedFileOutput_Azure{Azure: o.Azure}
	case *lkpb.DirectFileOutput_AliOSS:
		file.Output = &lkpb.EncodedFileOutput_AliOSS{AliOSS: o.AliOSS}
	}
	c := &lkpb.RoomCompositeEgressRequest{RoomName: req.RoomName, Webhooks: req.Webhooks, FileOutputs: []*lkpb.EncodedFileOutput{file}}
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
