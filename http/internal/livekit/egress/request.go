package egress

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/component/rtmp"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// request is a RoomCompositeEgressRequest in which the deprecated single outputs count as lists.
type request struct {
	*lkpb.RoomCompositeEgressRequest
	file   *lkpb.EncodedFileOutput
	stream *lkpb.StreamOutput
	images *lkpb.ImageOutput
	// original is what the application has sent, and what responses repeat.
	original proto.Message
	source   *source        // nil: the whole room
	project  project.ID     // of the room
	uploads  *store.Uploads // nil: the names are only checked

	// Of an egress that a room starts. suffix ends its names, if another egress has the requested ones.
	keepsExisting bool
	suffix        string
}

func readRequest(req *lkpb.RoomCompositeEgressRequest) request {
	return request{
		RoomCompositeEgressRequest: req, original: req,
		file:   cmp.Or(first(req.FileOutputs), req.GetFile()),
		stream: cmp.Or(first(req.StreamOutputs), req.GetStream()),
		images: first(req.ImageOutputs),
	}
}

func (r request) roomID() room.ID { return room.IDOfName(r.project, r.RoomName) }

func first[T any](list []*T) *T {
	if len(list) == 0 {
		return nil
	}
	return list[0]
}

func (r request) layout() string {
	return cmp.Or(strings.TrimSuffix(strings.TrimSuffix(r.Layout, "-light"), "-dark"), "grid")
}

// ogg is LiveKit's default for audio without video.
func (r request) ogg() bool {
	if r.source != nil && r.source.Copies {
		return r.AudioOnly
	}
	kind := r.file.GetFileType()
	isDefault := kind == lkpb.EncodedFileType_DEFAULT_FILETYPE && r.AudioOnly
	return kind == lkpb.EncodedFileType_OGG || isDefault && !strings.HasSuffix(r.file.GetFilepath(), ".mp4") && r.GetAdvanced().GetAudioCodec() != lkpb.AudioCodec_AAC
}

// destinations has the stream's urls, which have no id, and then its destinations.
func (r request) destinations() (list []*lkpb.StreamDestination) {
	for _, url := range r.stream.GetUrls() {
		list = append(list, &lkpb.StreamDestination{Url: url})
	}
	return append(list, r.stream.GetDestinations()...)
}

// foreignProtocol names a protocol of the stream that LiveKit has and Fjord lacks; "": there is none.
func (r request) foreignProtocol() string {
	if protocol := r.stream.GetProtocol(); protocol > lkpb.StreamProtocol_RTMP {
		return protocol.String()
	}

	for _, d := range r.destinations() {
		scheme, _, found := strings.Cut(strings.ToLower(strings.TrimSpace(d.Url)), "://")
		if found && slices.Contains([]string{"srt", "ws", "wss", "twitch", "mux"}, scheme) {
			return scheme + "://"
		}
	}
	return ""
}

// check refuses what Fjord would otherwise ignore.
func (r request) check() error {
	advanced, s3 := r.GetAdvanced(), r.file.GetS3()
	unsupported := map[string]bool{
		"custom_base_url": r.CustomBaseUrl != "", "audio_mixing " + r.AudioMixing.String(): r.AudioMixing != 0 && r.AudioMixing != lkpb.AudioMixing_DUAL_CHANNEL_AGENT,
		"a layout other than grid, speaker and single-speaker": !r.AudioOnly && !slices.Contains([]string{"grid", "speaker", "single-speaker"}, r.layout()),
		"file_type " + r.file.GetFileType().String():           r.file.GetFileType() > lkpb.EncodedFileType_OGG,
		"preset " + r.GetPreset().String():                     r.GetPreset() > lkpb.EncodingOptionsPreset_PORTRAIT_H264_1080P_60,
		"azure":                                                r.images.GetAzure() != nil,
		"aliOSS":                                               r.images.GetAliOSS() != nil,
		"a segment_duration above 60 s":                        r.segments().GetSegmentDuration() > maxSegmentDuration,
		"video_codec VP8":                                      advanced.GetVideoCodec() > lkpb.VideoCodec_H264_HIGH, "audio_codec AC_MP3": advanced.GetAudioCodec() > lkpb.AudioCodec_AAC,
		"an audio_frequency other than 44100 and 48000":    !slices.Contains([]int32{0, 44100, 48000}, advanced.GetAudioFrequency()),
		"stream_outputs with audio_only":                   r.stream != nil && r.AudioOnly,
		"image_outputs without file_outputs":               r.images != nil && r.file == nil,
		"image_outputs with another s3 than file_outputs":  r.images != nil && r.file != nil && !proto.Equal(r.images.GetS3(), s3),
		"image_outputs with another gcp than file_outputs": r.images != nil && r.file != nil && !proto.Equal(r.images.GetGcp(), r.file.GetGcp()),
		"several image_outputs":                            len(r.ImageOutputs) > 1,
		"a filename_suffix other than IMAGE_SUFFIX_INDEX":  r.images.GetFilenameSuffix() != 0,
	}
	for _, name := range slices.Concat(unsupportedOf(r.file), unsupportedOf(r.segments())) {
		unsupported[name] = true
	}
	if name := r.foreignProtocol(); name != "" {
		unsupported["stream_outputs with a protocol other than RTMP, such as "+name] = true
	}
	maps.DeleteFunc(unsupported, func(_ string, used bool) bool { return !used })
	switch {
	case len(unsupported) > 0:
		return twirp.Errorf(twirp.Unimplemented, "Fjord does not implement %s", strings.Join(slices.Sorted(maps.Keys(unsupported)), "; "))
	case r.file == nil && r.stream == nil && r.segments() == nil:
		return twirp.Errorf(twirp.InvalidArgument, "the request needs file_outputs, stream_outputs or segment_outputs")
	case len(r.FileOutputs) > 1 || len(r.StreamOutputs) > 1:
		return twirp.Errorf(twirp.InvalidArgument, "file_outputs and stream_outputs may have one entry each")
	case r.ogg() && (!r.AudioOnly || advanced.GetAudioCodec() == lkpb.AudioCodec_AAC):
		return twirp.Errorf(twirp.InvalidArgument, "file_type OGG needs audio_only and the audio_codec OPUS")
	case len(r.SegmentOutputs) > 1:
		return twirp.Errorf(twirp.InvalidArgument, "segment_outputs may have one entry")
	case r.segments() != nil && advanced.GetAudioCodec() == lkpb.AudioCodec_OPUS:
		return twirp.Errorf(twirp.InvalidArgument, "segment_outputs need the audio_codec AAC")
	}
	return nil
}

// encoding has the options that both components share.
func (r request) encoding() map[string]any {
	o, a := map[string]any{"audioOnly": r.AudioOnly, "videoOnly": r.VideoOnly}, r.GetAdvanced()
	if a == nil {
		const large, portrait = 2, 4 // the bits of a preset
		a = &lkpb.EncodingOptions{Width: 1280, Height: 720, VideoBitrate: 3000}
		if r.GetPreset()&large != 0 {
			a = &lkpb.EncodingOptions{Width: 1920, Height: 1080, VideoBitrate: 4500}
		}
		if r.GetPreset()&portrait != 0 {
			a.Width, a.Height = a.Height, a.Width
		}
	}
	if r.AudioMixing == lkpb.AudioMixing_DUAL_CHANNEL_AGENT {
		o["audioMixing"] = "dual-channel-agent"
	}
	setNumbers(o, map[string]float64{"audioBitrate": float64(a.AudioBitrate)})
	if !r.AudioOnly {
		o["layout"] = r.layout()
		setNumbers(o, map[string]float64{
			"width": float64(a.Width), "height": float64(a.Height), "framerate": float64(a.Framerate),
			"videoBitrate": float64(a.VideoBitrate), "keyFrameInterval": a.KeyFrameInterval,
		})
	}
	return o
}

// setNumbers leaves out those that the request does not have.
func setNumbers(options map[string]any, numbers map[string]float64) {
	for name, n := range numbers {
		if n != 0 {
			options[name] = n
		}
	}
}

// components translates the outputs, and adds their results to the first description of the egress.
func (r request) components(info *lkpb.EgressInfo, names meetingfile.Names) (list []room.ComponentConfig, err error) {
	if r.file != nil {
		o, name, err := r.recording(names)
		if err != nil {
			return nil, err
		}
		list, info.FileResults = append(list, room.ComponentConfig{Type: room.ComponentRecording, Options: o}), []*lkpb.FileInfo{{Filename: name}}
	}
	if r.stream != nil {
		o, urls := r.encoding(), []any{}
		for _, d := range r.destinations() {
			urls = append(urls, d.Url)
			info.StreamResults = append(info.StreamResults, &lkpb.StreamInfo{Url: rtmp.Shown(d.Url), Id: d.Id})
		}
		o["urls"] = urls
		list = append(list, room.ComponentConfig{Type: room.ComponentRTMP, Options: o})
	}
	if r.segments() != nil {
		config, err := r.segmentComponent(info, names)
		if err != nil {
			return nil, err
		}
		list = append(list, config)
	}
	return list, nil
}

// key is where a name is stored, so that the first response has the true one. The components apply the same rule.
func (r request) key(s storage, name string) string {
	if r.uploads == nil || name == "" {
		return name
	}

	var credentials *store.Credentials
	if given := credentialsOf(s); given != nil {
		credentials = component.Decode(given, &store.Credentials{})
	}
	return r.uploads.Key(string(r.roomID()), credentials, name)
}

func (r request) recording(names meetingfile.Names) (o map[string]any, filename string, err error) {
	o, container := r.encoding(), "mp4"
	if r.ogg() {
		container = "ogg"
	}
	if filename, err = names.Path(r.file.Filepath, r.suffix+r.source.extension(container)); err != nil {
		return nil, "", twirp.Errorf(twirp.InvalidArgument, "filepath %v", err)
	}
	filename = r.key(r.file, filename)
	maps.Copy(o, map[string]any{"meetingFile": true, "participantFiles": false, "stopWhenEmpty": false, "container": container, "filePath": meetingfile.Literal(filename)})
	if r.GetAdvanced().GetAudioCodec() == lkpb.AudioCodec_OPUS {
		o["audioCodec"] = "opus"
	}
	if credentials := credentialsOf(r.file); credentials != nil {
		o["credentials"] = credentials
	}
	if r.images != nil {
		prefix, err := names.Prefix(r.images.FilenamePrefix)
		if err != nil {
			return nil, "", twirp.Errorf(twirp.InvalidArgument, "filename_prefix %v", err)
		}
		o["imagePrefix"] = meetingfile.Literal(r.key(r.file, prefix+r.suffix))
		setNumbers(o, map[string]float64{"imageInterval": float64(cmp.Or(r.images.CaptureInterval, 10)), "imageWidth": float64(r.images.Width), "imageHeight": float64(r.images.Height)})
	}
	return o, filename, nil
}
