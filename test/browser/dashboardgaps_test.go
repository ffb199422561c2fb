//go:build e2e

package browser

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// The node has an empty disk, so the listed one may have all the cluster's data.
func TestDashboardSaysWhatANodeThatIsDownMayHave(t *testing.T) {
	eachBrowser(t, onlyChromium, func(t *testing.T, browser string) {
		const down = "b@localhost"
		a := testkit.NewCluster(t).Node(t, "a@localhost", "FJ_DIST_NODES", down).WaitUp(t)
		v := &visitor{openOn(t, browser, nil, a.API+"/dashboard#projects"), "the operator"}
		v.fill("development")
		v.says("#projects-missing", "The latest changes of "+down+" may be missing.")

		v.part("usage")
		v.says("#usage-missing", down)
		v.click("Save as CSV")
		v.says("body", "The usage may be too low", "fjord forget "+down, "Save without the missing minutes")
		v.look("usage-gap")

		var file struct{ Name, Text string }
		v.do("download", map[string]any{"name": "Save without the missing minutes"}, &file)
		if !strings.HasSuffix(file.Name, "-partial.csv") || !strings.HasPrefix(file.Text, "date,") {
			t.Errorf("the file is %+v", file)
		}
	})
}
