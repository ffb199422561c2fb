package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
)

// A single server has nowhere to copy to, so only --discard removes it.
func TestRemoveOfASingleServer(t *testing.T) {
	r := startServer(t, nil)
	r.send(t, http.MethodPost, "/room", `{"roomId":"mine","persistent":true}`, http.StatusCreated)
	stream := filepath.Join(r.cfg.ResourcesBasePath, "recordings", "talk")
	if err := os.MkdirAll(stream, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(stream, "index.m3u8"), []byte("#EXTM3U"), 0o644); err != nil {
		t.Fatal(err)
	}
	for want, d := range map[string]drainArgs{
		"Add --discard":                    {remove: true},
		"fjord backup":                     {remove: true, copy: true},
		"no other Fjord node is connected": {remove: true, copy: true, discard: true},
	} {
		var out logtest.Buffer
		if err := d.ask(r.cfg, &out); err == nil || !strings.Contains(err.Error(), want) || r.draining(t) {
			t.Errorf("%+v: %v, want %q and no drain", d, err, want)
		}
		for _, name := range []string{"stored stream talk (1 kB)", "persistent room mine", "the event log", "a signing key"} {
			if !strings.Contains(out.String(), name) {
				t.Errorf("%+v does not name %q: %s", d, name, &out)
			}
		}
	}
	var out logtest.Buffer
	err := drainArgs{remove: true, discard: true, timeout: 1}.ask(r.cfg, &out)
	_, given, _ := strings.Cut(out.String(), "Given up")
	if err != nil || !strings.Contains(given, "persistent room mine") || !strings.HasSuffix(given, "The server has ended.\n") {
		t.Errorf("%v, printed %s", err, &out)
	}
	r.over(t)
}
