package config

import (
	"maps"
	"slices"
	"testing"
)

func TestClusterWideValues(t *testing.T) {
	for _, c := range []struct {
		a, b env
		want []string
	}{
		{env{"FJ_PORT": "1", "FJ_REGION": "east"}, env{"FJ_MAX_ROOMS": "2"}, nil},
		{env{"FJ_COMPONENTS_USED": "hls recording", "FJ_EVENT_RETENTION": "172800"}, env{"JF_COMPONENTS_USED": "recording,hls"}, nil},
		{env{"FJ_LIVEKIT_KEYS": "a: 1, b: 2"}, env{"FJ_LIVEKIT_KEYS": "b:2\na:1"}, nil},
		{env{"FJ_LIVEKIT_KEYS": "a: 1, b: 2"}, env{"FJ_LIVEKIT_KEYS": "a: 2, b: 1"}, []string{"FJ_LIVEKIT_KEYS"}},
		{env{"FJ_COMPONENTS_USED": "recording", "FJ_WEBHOOK_URL": "https://example.com/"}, nil, []string{"FJ_COMPONENTS_USED", "FJ_WEBHOOK_URL"}},
		{env{"FJ_SECRET_KEY_BASE": "key"}, nil, []string{"FJ_SECRET_KEY_BASE"}},
	} {
		other := mustLoad(t, c.b)
		if !other.IsSet("FJ_SECRET_KEY_BASE") {
			other.SecretKeyBase = "generated on this node"
		}
		a, b := mustLoad(t, c.a).ClusterWide(), other.ClusterWide()
		got := slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(name string) bool { return a[name] == b[name] })
		if !slices.Equal(got, c.want) {
			t.Errorf("%v and %v differ in %v, want %v", c.a, c.b, got, c.want)
		}
	}
}
