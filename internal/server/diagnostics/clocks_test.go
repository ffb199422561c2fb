package diagnostics

import (
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/wire/overview"
)

func TestClockOffsetsAreReported(t *testing.T) {
	sent := time.Now()
	received := sent.Add(time.Minute)
	for clock, want := range map[time.Time]string{
		{}:                          "", // release 0.4.0
		sent.Add(-time.Second):      "",
		sent.Add(30 * time.Second):  "",
		received.Add(time.Second):   "",
		sent.Add(-time.Hour):        "b@h is at least 1h0m0s behind",
		received.Add(2 * time.Hour): "b@h is at least 2h0m0s ahead of",
	} {
		found := clockProblems([]overview.Report{{Node: overview.Node{Node: "b@h"}, Clock: clock}}, sent, received)
		if (len(found) > 0) != (want != "") || want != "" && !strings.Contains(found[0].Text, want) {
			t.Errorf("%s after the request: %+v, want %q", clock.Sub(sent), found, want)
		}
	}
}
