package diagnostics

import (
	"slices"
	"testing"
)

func TestNodePortsAreOpenUnlessTheNameIsLocal(t *testing.T) {
	for name, want := range map[string][]string{"f1@127.0.0.1": nil, "f1@10.0.0.2": {"epmd", "distribution"}} {
		cfg := loaded(t, map[string]string{"FJ_DIST_ENABLED": "true", "FJ_DIST_MODE": "name", "FJ_DIST_NODE_NAME": name})

		var open []string
		for _, p := range ConfiguredPorts(cfg) {
			if p.Open && (p.Name == "epmd" || p.Name == "distribution") {
				open = append(open, p.Name)
			}
		}

		if !slices.Equal(open, want) {
			t.Errorf("%s: open are %q, want %q", name, open, want)
		}
	}
}
