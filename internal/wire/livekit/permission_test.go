package livekit

import (
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/signal"
)

func permission(t *testing.T, text string) *lkpb.ParticipantPermission {
	var p lkpb.ParticipantPermission
	if err := prototext.Unmarshal([]byte(text), &p); err != nil {
		t.Fatal(err)
	}
	return &p
}

func TestGrantGivesTheLeastPermissions(t *testing.T) {
	const only = "can_publish: true can_publish_sources: "
	for granted, want := range map[string]signal.Permissions{
		"":                               {},
		"can_subscribe: true":            {Subscribe: true},
		"can_publish_data: true":         {SendMessages: true},
		"can_publish: true":              {PublishAudio: true, PublishVideo: true, PublishScreen: true},
		"can_publish: true hidden: true": {},
		"can_publish_sources: CAMERA":    {},
		only + "CAMERA":                  {PublishVideo: true},
		only + "MICROPHONE":              {PublishAudio: true},
		only + "SCREEN_SHARE":            {PublishScreen: true},
		only + "SCREEN_SHARE_AUDIO":      {PublishAudio: true, PublishScreen: true},
	} {
		if got := Permissions(permission(t, granted)); got != want {
			t.Errorf("%s: %+v", granted, got)
		}
	}
}

func TestEffectivePermissionFollowsTheRoom(t *testing.T) {
	for _, c := range []struct {
		granted string
		hidden  bool
		want    string
	}{
		{"can_publish: true can_subscribe: true can_publish_data: true", false, ""},
		{"can_publish: true hidden: true", true, "hidden: true"},
		{"", true, "hidden: true"},
	} {
		if got := Permission(signal.Permissions{}, Further(permission(t, c.granted)), c.hidden); !proto.Equal(got, permission(t, c.want)) {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

func TestPermissionSurvivesTheRecord(t *testing.T) {
	for bits := range 1 << len(sources) {
		p := permission(t, "can_publish: true can_update_metadata: true recorder: true agent: true can_subscribe_metrics: true can_manage_agent_session: true")
		for source := range sources {
			if bits>>source&1 != 0 {
				p.CanPublishSources = append(p.CanPublishSources, lkpb.TrackSource(source))
			}
		}
		if got := Permission(Permissions(p), Further(p), false); !proto.Equal(got, p) {
			t.Errorf("%v becomes %v", p, got)
		}
	}
}
