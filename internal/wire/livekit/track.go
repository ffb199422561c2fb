package livekit

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// trackMetadata has a type, by which applications on Fishjam's SDKs tell a camera from a screen.
type trackMetadata struct {
	Type    string          `json:"type"`
	LiveKit *lkpb.TrackInfo `json:"livekit,omitempty"`
	// Participant is the publisher's sid.
	Participant string `json:"participant,omitempty"`
}

// TrackMetadata are those of a LiveKit client's track.
func TrackMetadata(participant string, info *lkpb.TrackInfo) json.RawMessage {
	names := map[lkpb.TrackSource]string{
		lkpb.TrackSource_CAMERA: "camera", lkpb.TrackSource_MICROPHONE: "microphone",
		lkpb.TrackSource_SCREEN_SHARE: "screenShareVideo", lkpb.TrackSource_SCREEN_SHARE_AUDIO: "screenShareAudio",
	}
	return compactJSON(trackMetadata{Type: cmp.Or(names[info.GetSource()], strings.ToLower(info.GetType().String())), LiveKit: info, Participant: participant})
}

// IsOfAnother reports whether a track's metadata name another participant. A peer keeps the tracks of
// its previous session for some seconds, because other clients than LiveKit's can continue them.
func IsOfAnother(metadata any, participant string) bool {
	var m struct{ Participant string }
	return json.Unmarshal(compactJSON(metadata), &m) == nil && m.Participant != "" && m.Participant != participant
}

// Track is a track of any endpoint.
type Track struct {
	Endpoint, ID string
	Kind         string // "audio" or "video"
	Metadata     any
	Muted        bool
	Codec        string // "": that of the metadata, if any
	// Only the SFU knows the rest.
	Screen    bool
	Simulcast bool
}

// Info describes the track.
func (t Track) Info() *lkpb.TrackInfo {
	var metadata trackMetadata
	_ = json.Unmarshal(compactJSON(t.Metadata), &metadata) // other shapes say nothing about it
	info := metadata.LiveKit
	if info == nil || slices.Contains(info.Layers, nil) {
		info = &lkpb.TrackInfo{Source: t.source(t.Screen || strings.Contains(strings.ToLower(metadata.Type), "screen")), Simulcast: t.Simulcast}
		info.Name = strings.ToLower(info.Source.String())
	}
	complete(info)
	info.Sid, info.Muted, info.Type = TrackSID(t.Endpoint, t.ID), t.Muted, lkpb.TrackType_AUDIO
	if t.Codec != "" {
		info.MimeType = t.Kind + "/" + t.Codec
	}
	named := info.Codecs
	if info.Codecs = nil; t.Kind == "video" {
		info.Type = lkpb.TrackType_VIDEO
		info.Codecs = []*lkpb.SimulcastCodecInfo{{MimeType: info.MimeType, Mid: info.Mid, Layers: info.Layers}}
		if len(named) > 1 && !strings.EqualFold(named[1].GetMimeType(), info.MimeType) { // a backup codec
			info.Codecs = append(info.Codecs, &lkpb.SimulcastCodecInfo{MimeType: named[1].GetMimeType(), Layers: info.Layers})
		}
	}
	return info
}

// SetAudioFeatures also sets the older fields for two of them.
func SetAudioFeatures(info *lkpb.TrackInfo, features []lkpb.AudioTrackFeature) {
	info.AudioFeatures = features
	info.Stereo, info.DisableDtx = slices.Contains(features, lkpb.AudioTrackFeature_TF_STEREO), slices.Contains(features, lkpb.AudioTrackFeature_TF_NO_DTX)
}

// complete fills the fields that livekit-server derives from others.
func complete(info *lkpb.TrackInfo) {
	feature := func(f lkpb.AudioTrackFeature, on bool) {
		if on && !slices.Contains(info.AudioFeatures, f) {
			info.AudioFeatures = append(info.AudioFeatures, f)
		}
	}
	feature(lkpb.AudioTrackFeature_TF_STEREO, info.Stereo)
	feature(lkpb.AudioTrackFeature_TF_NO_DTX, info.DisableDtx)
	slices.SortStableFunc(info.Layers, func(a, b *lkpb.VideoLayer) int { return cmp.Compare(a.Quality, b.Quality) })
	switch info.Source {
	case lkpb.TrackSource_CAMERA, lkpb.TrackSource_MICROPHONE:
		info.Stream = cmp.Or(info.Stream, "camera")
	case lkpb.TrackSource_SCREEN_SHARE, lkpb.TrackSource_SCREEN_SHARE_AUDIO:
		info.Stream = cmp.Or(info.Stream, "screen")
	default:
		info.Stream = cmp.Or(info.Stream, "unknown")
	}
}

func (t Track) source(screen bool) lkpb.TrackSource {
	switch {
	case t.Kind == "video" && screen:
		return lkpb.TrackSource_SCREEN_SHARE
	case t.Kind == "video":
		return lkpb.TrackSource_CAMERA
	case screen:
		return lkpb.TrackSource_SCREEN_SHARE_AUDIO
	}
	return lkpb.TrackSource_MICROPHONE
}
