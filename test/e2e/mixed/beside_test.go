//go:build e2e

package mixed

import (
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/elixir"
)

// Jellyfish's manual sets neither a name nor a cookie for DNS discovery.
func TestJellyfishWithItsDefaults(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	o := w.options("jellyfish@localhost", elixir.Jellyfish)
	o.Cookie = "jellyfish_cookie"
	elixir.Start(t, o)
	f := w.fjord("a@localhost", "JF_DIST_NODES", "fishjam@localhost")
	members(t, 20*time.Second, 2, f)
	if code, out := check(t, f); code != 0 || strings.Contains(out, "fishjam@") {
		t.Errorf("fjord check --peers: code %d\n%s", code, out)
	}
}
