//go:build e2e

package mixed

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// Each node is the only source of the next: the release, this build, and the release again.
func TestRecordsAreCopiedFromAndToTheRelease(t *testing.T) {
	t.Parallel()
	const projects, logos = 300, 30
	c, release, random := spanlab.New(t), testkit.ReleaseBinary(t), rand.New(rand.NewPCG(1, 157))
	add := func(binary string) *spanlab.Node {
		n := c.AddNode(map[string]string{"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_ROOM_ROUTING": "off", "FJ_PEER_HOST": ""})
		n.Binary = binary
		n.Start()
		testkit.Within(t, spanlab.Limit, n.Name+" is ready", n.Ready)
		return n
	}

	source, all := add(release), make([]clinic, projects)
	for i := range all {
		settings := ""
		if i < logos {
			settings = noisyLogo(t, random)
		}
		source.Request(http.MethodPost, "/project", fmt.Sprintf(`{"name":"p%d"%s}`, i, settings), &all[i])
	}
	paths := logoPaths(source)

	for round, binary := range []string{"", release} {
		n := add(binary)
		awaitLogos(t, n, paths)
		testkit.Within(t, spanlab.Limit, n.Name+" has the projects", func() bool { return len(logoPaths(n)) == logos })

		revoked := all[round]
		source.Request(http.MethodDelete, revoked.path()+"/key/"+revoked.Key.ID, "", nil)
		source.Terminate()
		if source.Binary == "" {
			respondsWith(t, n, http.MethodGet, "/usage.csv", "", http.StatusOK, "")
		} else {
			respondsWith(t, n, http.MethodGet, "/usage", "", http.StatusOK, source.Name)
		}

		for i, p := range all {
			want := map[bool]int{true: http.StatusUnauthorized, false: http.StatusOK}[i <= round]
			if status, text, _ := n.As(p.Key.Secret).Do(http.MethodGet, "/validate", ""); status != want {
				t.Fatalf("the key of %s at %s: %d %s", p.Name, n.Name, status, text)
			}
		}

		testkit.Within(t, spanlab.Limit, source.Name+" is forgotten", func() bool { return n.Forget(source) == nil })
		source = n
	}
}
