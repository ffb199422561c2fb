package cluster

import (
	"context"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// TestWebhookStaysOutOfTheLog: a member that crashes in a creation cites what it was asked for.
func TestWebhookStaysOutOfTheLog(t *testing.T) {
	f := newFakeNet()
	all := f.mesh(t, "a@x", "b@x")
	for _, d := range fishjam.Dialects() {
		if d.Registered() != "" {
			all[1].gen[d.Registered()] = func(_ context.Context, _ string, request etf.Term) (etf.Term, error) {
				return nil, node.Exit(etf.Tuple{etf.Atom("function_clause"), request})
			}
		}
	}
	url := "https://hooks.test/services/sesame?x=1"
	for range 2 { // one of them is for b
		if _, err := all[0].router.Create(t.Context(), room.Config{WebhookURL: &url}); err != nil {
			t.Fatal(err)
		}
	}
	lines := strings.Join(all[0].log.All(), "\n")
	if strings.Contains(lines, "sesame") || !strings.Contains(lines, "function_clause") {
		t.Errorf("the log has\n%s", lines)
	}
}
