package config

import (
	"strings"
	"testing"
)

func TestProxyProtocolFrom(t *testing.T) {
	const name = "FJ_PROXY_PROTOCOL_FROM"
	if got := showProxyProtocolFrom(mustLoad(t, env{name: "127.0.0.1, [::1] 10.0.0.7/24"})); got != "127.0.0.1/32,::1/128,10.0.0.0/24" {
		t.Errorf("got %s", got)
	}
	for _, text := range []string{"true", "localhost", "127.0.0.1:443"} {
		if got := problems(t, env{name: text}); len(got) != 1 || !strings.Contains(got[0], "got: "+text) {
			t.Errorf("%s: %q", text, got)
		}
	}
}
