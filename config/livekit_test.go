package config

import (
	"slices"
	"strings"
	"testing"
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
