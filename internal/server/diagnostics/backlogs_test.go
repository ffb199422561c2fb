package diagnostics

import (
	"slices"
	"strings"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
)

func TestReportedBacklogs(t *testing.T) {
	healthy := httpapi.WebhookBacklog{Origin: "healthy", Oldest: 59 * time.Second}
	failing := httpapi.WebhookBacklog{Origin: "failing", LastError: "a\n\x1b[2J" + strings.Repeat("é", 1000), FailedAt: time.Now()}
	slow := httpapi.WebhookBacklog{Origin: "slow", Oldest: time.Minute}

	got := reportedBacklogs([]httpapi.WebhookBacklog{healthy, failing, slow})
	if len(got) != 2 || got[0].Receiver != "slow" || got[0].FailedAt != nil {
		t.Fatalf("%+v", got)
	}
	if want := "a  [2J" + strings.Repeat("é", maxErrorRunes-6) + "…"; got[1].LastError != want {
		t.Errorf("error %q, want %q", got[1].LastError, want)
	}
	got = reportedBacklogs(append(slices.Repeat([]httpapi.WebhookBacklog{failing}, maxBacklogs), slow))
	if len(got) != maxBacklogs || got[0].Receiver != "slow" {
		t.Errorf("%d backlogs, the first for %s", len(got), got[0].Receiver)
	}
}
