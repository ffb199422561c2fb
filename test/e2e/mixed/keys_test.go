package mixed

// Links through changes of the signing key's source, one node at a time.

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// newKeyLab has spanning nodes without a signing key of the operator's.
func newKeyLab(t *testing.T, machines int, secret string) *modeLab {
	t.Helper()
	l := newModeLab(t, machines)
	for _, n := range l.Nodes {
		delete(n.Env, "FJ_SECRET_KEY_BASE")
		if n.Env["FJ_SERVER_API_TOKEN"] = "a-token-of-this-test"; secret != "" {
			delete(n.Env, "FJ_DIST_COOKIE")
			n.Env["FJ_CLUSTER_SECRET"] = secret
		}
	}
	return l
}

// roll changes variables at each node in turn, and unsets those that are empty.
func (l *modeLab) roll(env map[string]string, afterEach func()) {
	l.t.Helper()
	for _, n := range l.Nodes {
		for name, value := range env {
			if n.Env[name] = value; value == "" {
				delete(n.Env, name)
			}
		}
		l.restart(n, "spanning")
		l.WaitTrunks(spanlab.Limit)
		afterEach()
	}
	if _, view, _ := l.Nodes[0].Do(http.MethodGet, "/cluster/view", ""); strings.Contains(view, "differs between") {
		l.t.Errorf("equal settings are reported: %s", view)
	}
}

func linkStatus(n *spanlab.Node, r linkedRoom) int {
	return n.Status(http.MethodPost, "/call/info", fmt.Sprintf(`{"invitation":%q}`, r.invitation))
}

// linksWork makes a further link, and wants every node to accept all.
func (l *modeLab) linksWork() {
	l.t.Helper()
	l.add(1)
	for _, n := range l.Nodes {
		for i, r := range l.kept {
			testkit.Within(l.t, spanlab.Limit, fmt.Sprint(n.Name, " accepts link ", i), func() bool { return linkStatus(n, r) == http.StatusOK })
		}
	}
}

func TestLinksOutlastHardeningAndEndWithARotation(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		secret, next := rand.Text()+rand.Text(), rand.Text()+rand.Text()
		l := newKeyLab(t, 3, secret)
		first := l.Nodes[0]
		delete(first.Env, "FJ_CLUSTER_SECRET")
		l.start(standalone, first)
		l.add(1)
		first.Terminate()
		first.Env["FJ_CLUSTER_SECRET"] = secret
		l.start("spanning", l.Nodes...)
		l.WaitTrunks(spanlab.Limit)
		l.linksWork()

		l.roll(map[string]string{"FJ_SECRET_KEY_BASE": rand.Text(), "FJ_DIST_COOKIE": rand.Text()}, l.linksWork)
		signedWithBase := l.kept[len(l.kept)-1]
		l.roll(map[string]string{"FJ_CLUSTER_SECRET": next, "FJ_CLUSTER_SECRET_OLD": secret}, l.linksWork)
		l.check("during the rotation")

		l.roll(map[string]string{"FJ_CLUSTER_SECRET_OLD": ""}, func() {})
		for _, n := range l.Nodes {
			if got := fmt.Sprint(linkStatus(n, l.kept[0]), linkStatus(n, l.kept[1]), linkStatus(n, signedWithBase)); got != "400 400 200" {
				t.Errorf("%s: links of the generated, the derived and the set key get %s", n.Name, got)
			}
		}
	})
}

func TestDerivedKeyReachesNodesWithoutADisk(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		l := newKeyLab(t, 2, "")
		l.start("spanning", l.Nodes...)
		l.WaitTrunks(spanlab.Limit)
		l.linksWork()
		for _, n := range l.Nodes {
			n.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir()
		}
		l.roll(map[string]string{"FJ_SECRET_KEY_BASE": rand.Text()}, l.linksWork)
	})
}
