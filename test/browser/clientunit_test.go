//go:build e2e

package browser

import (
	"os/exec"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestClientUnitTests runs client/test. It is in this suite because it needs Node, and builds client/dist
// as other tests here do.
func TestClientUnitTests(t *testing.T) {
	testkit.NeedTools(t, "node", "npm")
	cmd := exec.CommandContext(t.Context(), "sh", "-c", "scripts/client.sh && node --test client/test/*.test.mjs")
	cmd.Dir = testkit.Root(t)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
