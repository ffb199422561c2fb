//go:build e2e

package components

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// TestStoredEgressIsCompleted: a server was killed during an egress, and left the sample. See docs/develop/formats.md.
func TestStoredEgressIsCompleted(t *testing.T) {
	t.Parallel()
	n := startLiveKit(t, "")[0]
	n.Kill(t)
	n.resources = t.TempDir()
	sample := filepath.Join(testkit.Root(t), "testdata/formats/meeting-1")
	for _, file := range must(os.ReadDir(sample)) {
		name := filepath.Join(n.resources, must(url.QueryUnescape(file.Name()))) // a module may have no path with a colon
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil || os.WriteFile(name, must(os.ReadFile(filepath.Join(sample, file.Name()))), 0o600) != nil {
			t.Fatal(name, err)
		}
	}
	n.restart()
	_, id, _ := strings.Cut(n.twirp("Egress/ListEgress", `{"roomName":"sample"}`, http.StatusOK), `"EG_`)
	id, _, _ = strings.Cut("EG_"+id, `"`)
	n.egress("StopEgress", `{"egressId":"`+id+`"}`)
	m := avsync.Decode(t, n.awaitEgress(id, hasStatus("COMPLETE")).FileResults[0].Location)
	if len(m.Beeps()) < 2 || len(m.Flashes(100)) < 2 || len(m.Errors) > 0 {
		t.Errorf("beeps %v, flashes %v, errors %q", m.Beeps(), m.Flashes(100), m.Errors)
	}
}
