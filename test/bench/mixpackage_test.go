//go:build bench && linux

package bench

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// TestBenchMixPackage compares calls through the Mix package with REST requests from the same Elixir node.
func TestBenchMixPackage(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			app := spanlab.StartN(t, nodes, map[string]string{"FJ_PEER_HOST": "", "FJ_DIST_NODES": "n1@10.77.0.1"}).RunMixProject("testdata/mixpackage.exs")
			app.Type(t, testkit.Token)
			if app.WaitExit(t, 3*time.Minute) != 0 {
				t.Fatal(app.Log())
			}
			t.Log("\n" + strings.Join(regexp.MustCompile("median.*").FindAllString(app.Log(), -1), "\n"))
		})
	}
}
