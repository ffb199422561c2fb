package config

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestLiveKitKeys(t *testing.T) {
	want := []LiveKitKey{{Name: "a", Secret: "x+/="}, {Name: "b", Secret: "y"}}
	for _, text := range []string{"LIVEKIT_KEYS=a: x+/=, b: y", "a: x+/=, b: y", `"a:x+/=,b:y"`, `{"a": "x+/=", "b": "y"}`, "# old, new\r\nkeys:\r\n  a: 'x+/=' # old\r\n  b: y\r\n"} {
		if got := mustLoad(t, env{"FJ_LIVEKIT_KEYS": text}).LiveKit.Keys; !slices.Equal(got, want) {
			t.Errorf("%q: %v", text, got)
		}
	}
	for _, text := range []string{"private", "private:", ": private", "a: private, a: y", "a: private b: y"} {
		if got := problems(t, env{"FJ_LIVEKIT_KEYS": text}); len(got) != 1 || strings.Contains(got[0], "private") {
			t.Errorf("%q: %v", text, got)
		}
	}
}

func TestLiveKitRoomSettings(t *testing.T) {
	got := mustLoad(t, env{"FJ_LIVEKIT_MAX_PARTICIPANTS": "12", "FJ_LIVEKIT_EMPTY_TIMEOUT": "10m", "FJ_LIVEKIT_ENABLE_REMOTE_UNMUTE": "true"}).LiveKit
	if got.MaxParticipants != 12 || got.EmptyTimeout != 10*time.Minute || !got.RemoteUnmute {
		t.Errorf("%+v", got)
	}

	for _, c := range []struct{ name, value, want string }{
		{"FJ_LIVEKIT_MAX_PARTICIPANTS", "-1", "whole number"},
		{"FJ_LIVEKIT_MAX_PARTICIPANTS", "4294967297", "whole number"},
		{"FJ_LIVEKIT_EMPTY_TIMEOUT", "0", "Expected a time"},
		{"FJ_LIVEKIT_EMPTY_TIMEOUT", "never", "Expected a time"},
		{"FJ_LIVEKIT_ENABLE_REMOTE_UNMUTE", "maybe", "true or false"},
	} {
		if got := problems(t, env{c.name: c.value}); len(got) != 1 || !strings.Contains(got[0], c.want) || !strings.Contains(got[0], c.name) {
			t.Errorf("%s=%s: %v", c.name, c.value, got)
		}
	}
}
