//go:build e2e

package netns

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
)

// TestSecretsAreChanged follows docs/operate/secrets.md: token, key and cookie of three nodes are
// changed one node after the other, all the while the cluster is whole and calls work, and
// fjord check says what is next.
func TestSecretsAreChanged(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	hosts := []*testkit.Host{lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.2/24"), lab.AddHost("192.0.2.3/24")}
	people := lab.AddHost("192.0.2.9/24")
	secrets := func(end, value string) map[string]string {
		return map[string]string{"FJ_SERVER_API_TOKEN" + end: "token-of-the-test-" + value, "FJ_SECRET_KEY_BASE" + end: "key-base-of-the-test-" + value, "FJ_DIST_COOKIE" + end: "cookie-of-the-test-" + value}
	}
	start := func(i int, now map[string]string) *testkit.Fjord {
		h := hosts[i]
		env := map[string]string{
			"FJ_DIST_NODE_NAME": "f@" + h.Addr(), "FJ_DIST_NODES": "f@192.0.2.1 f@192.0.2.2 f@192.0.2.3",
			"FJ_WEBRTC_TURN_IP": h.Addr(), "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0",
		}
		maps.Copy(env, now)
		return node(t, h, env).WaitUp(t)
	}
	nodes := []*testkit.Fjord{start(0, secrets("", "1")), start(1, secrets("", "1")), start(2, secrets("", "1"))}
	token := "token-of-the-test-1"                  // of the backend
	says := func(h *testkit.Host, want ...string) { // in some order
		t.Helper()
		out := ""
		testkit.Within(t, 15*time.Second, strings.Join(want, ", "), func() bool {
			out, _ = h.Try(testkit.Binary(t), "check", "--port=8080", "--server-api-token="+token)
			for _, line := range want {
				if !strings.Contains(out, line) {
					return false
				}
			}
			return len(want) > 0 || !strings.Contains(out, "old FJ_")
		})
	}
	restart := func(i int, with map[string]string) {
		t.Helper()
		nodes[i].Stop(t)
		nodes[i] = start(i, with)
		testkit.WaitMesh(t, 10*time.Second, nodes...)
		for _, n := range nodes {
			call.Flows(t, people, n.API, token)
		}
	}
	testkit.WaitMesh(t, 10*time.Second, nodes...)
	both := secrets("", "2")
	maps.Copy(both, secrets("_OLD", "1"))
	restart(0, both)
	says(hosts[1], "f@192.0.2.2 and f@192.0.2.3 still use the old FJ_DIST_COOKIE.", "f@192.0.2.2 and f@192.0.2.3 still use the old FJ_SERVER_API_TOKEN.",
		"f@192.0.2.2 and f@192.0.2.3 still use the old FJ_SECRET_KEY_BASE.")
	restart(1, both)
	restart(2, both)
	says(hosts[0], "The old FJ_DIST_COOKIE isn't used any more, and still accepted.", "has used the old FJ_SERVER_API_TOKEN.\n  Give it the new one.")
	token = "token-of-the-test-2"
	restart(0, secrets("", "2"))
	restart(1, secrets("", "2"))
	restart(2, secrets("", "2"))
	says(hosts[2])
	if status, _, err := nodes[0].As("token-of-the-test-1").Do("GET", "/room", ""); err != nil || status != 401 {
		t.Errorf("the old token: status %d, %v", status, err)
	}
}
