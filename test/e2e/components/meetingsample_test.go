//go:build e2e

package components

import (
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/avsync"
)

// TestStoredEgressIsCompleted: a server was killed during an egress, and left the sample. See docs/develop/formats.md.
func TestStoredEgressIsCompleted(t *testing.T) {
	t.Parallel()
	n := startLiveKit(t, "")[0]
	n.Kill(t)
	n.resources = unpackSample(t, "meeting-1")
	n.restart()
	_, id, _ := strings.Cut(n.twirp("Egress/ListEgress", `{"roomName":"sample"}`, http.StatusOK), `"EG_`)
	id, _, _ = strings.Cut("EG_"+id, `"`)
	n.egress("StopEgress", `{"egressId":"`+id+`"}`)
	m := avsync.Decode(t, n.awaitEgress(id, hasStatus("COMPLETE")).FileResults[0].Location)
	if len(m.Beeps()) < 2 || len(m.Flashes(100)) < 2 || len(m.Errors) > 0 {
		t.Errorf("beeps %v, flashes %v, errors %q", m.Beeps(), m.Flashes(100), m.Errors)
	}
}
