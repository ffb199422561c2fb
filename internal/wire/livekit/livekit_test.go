package livekit

import (
	"encoding/json"
	"fmt"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/signal"
)

func TestNoClientCanPassForAnother(t *testing.T) {
	sid, track := NewParticipantSID("ana"), NewTrackSID("ana")
	if TrackSID("ana", track) != track || TrackSID("ben", track) == track {
		t.Error("a track's sid does not depend on its endpoint")
	}
	metadata, marked := Profile{SID: sid, Attributes: map[string]string{"role": "host"}}.Encode(), signal.Identity{Attributes: `{"livekitKind":"agent"}`}
	if p := (Endpoint{ID: "ana", Identity: marked, Metadata: metadata}).Participant(); p.Sid != sid || p.Attributes["role"] != "host" || p.Kind != lkpb.ParticipantInfo_AGENT {
		t.Errorf("a LiveKit participant: %v", p)
	}
	for _, e := range []Endpoint{{ID: "ana", Metadata: metadata}, {ID: "ben", Identity: marked, Metadata: metadata}} {
		if p := e.Participant(); p.Sid == sid || p.Attributes["role"] != "" {
			t.Errorf("forged metadata count: %v", p)
		}
	}
}

func TestFjordsPermissionsOverrideTheGrant(t *testing.T) {
	granted := &lkpb.ParticipantPermission{CanPublish: true, CanPublishSources: []lkpb.TrackSource{lkpb.TrackSource_SCREEN_SHARE_AUDIO}}
	for want, now := range map[string]signal.Permissions{
		"true [SCREEN_SHARE_AUDIO]":        Permissions(granted),
		"true [CAMERA SCREEN_SHARE_AUDIO]": {PublishAudio: true, PublishScreen: true, PublishVideo: true},
		"false []":                         {PublishAudio: true},
	} {
		if p := Permission(now, Further(granted), false); fmt.Sprint(p.CanPublish, p.CanPublishSources) != want {
			t.Errorf("got %v, want %s", p, want)
		}
	}
}

func FuzzMetadataOfOtherClients(f *testing.F) {
	f.Add([]byte(`{"name":"\ud800","livekit":{"layers":[null],"codecs":[null]}}`))
	f.Add([]byte("\"\xff\""))
	f.Fuzz(func(t *testing.T, text []byte) {
		p := Endpoint{ID: "ana", Metadata: json.RawMessage(text)}.Participant()
		p.Tracks = append(p.Tracks, Track{Endpoint: "ana", Kind: "video", Metadata: json.RawMessage(text)}.Info())
		if _, err := proto.Marshal(p); err != nil {
			t.Errorf("no client could join the room: %v", err)
		}
	})
}

func TestTrackHasTheFieldsThatLiveKitDerives(t *testing.T) {
	audio := &lkpb.TrackInfo{Source: lkpb.TrackSource_SCREEN_SHARE_AUDIO, Stereo: true}
	if got := (Track{Kind: "audio", Metadata: TrackMetadata("", audio)}).Info(); fmt.Sprint(got.Stream, got.AudioFeatures) != "screen[TF_STEREO]" {
		t.Error(got)
	}
	SetAudioFeatures(audio, []lkpb.AudioTrackFeature{lkpb.AudioTrackFeature_TF_NO_DTX})
	if got := (Track{Kind: "audio", Metadata: TrackMetadata("", audio)}).Info(); got.Stereo || !got.DisableDtx || len(got.AudioFeatures) != 1 {
		t.Error(got)
	}
	video := &lkpb.TrackInfo{Stream: "own", Layers: []*lkpb.VideoLayer{{Quality: lkpb.VideoQuality_HIGH}, {Quality: lkpb.VideoQuality_LOW}}}
	if got := (Track{Kind: "video", Metadata: TrackMetadata("", video)}).Info(); got.Stream != "own" || got.Layers[0].Quality != lkpb.VideoQuality_LOW {
		t.Error(got)
	}
}
