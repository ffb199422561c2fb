//go:build e2e

package netns

import (
	"crypto/rand"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// presetServer keeps its folder through restarts.
type presetServer struct {
	host *testkit.Host
	dir  string
}

func (s presetServer) start(t *testing.T, pairs ...string) *testkit.Fjord {
	t.Helper()
	env := map[string]string{
		"FJ_IP": "0.0.0.0", "FJ_HOST": s.host.Addr() + ":8080", "FJ_RESOURCES_BASE_PATH": s.dir,
		"FJ_WEBRTC_TURN_IP": s.host.Addr(), "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0",
	}
	for i := 0; i < len(pairs); i += 2 {
		env[pairs[i]] = pairs[i+1]
	}
	return testkit.StartFjord(t, testkit.FjordOptions{Name: "node " + s.host.Addr(), Host: s.host, IP: s.host.Addr(), Env: env})
}

func clusterOf(servers, secret string, more ...string) []string {
	return append(more, "FJ_CLUSTER_SERVERS", servers, "FJ_CLUSTER_SECRET", secret)
}

// invite returns a check that a node admits a guest by the new invitation.
func invite(t *testing.T, f *testkit.Fjord, room string) func(at *testkit.Fjord) {
	t.Helper()
	_, body, err := f.Do(http.MethodPost, "/room/"+room+"/invitation", "")
	link := regexp.MustCompile(`#([\w-]+)`).FindStringSubmatch(body)
	if link == nil {
		t.Fatal(body, err)
	}
	return func(at *testkit.Fjord) {
		t.Helper()
		testkit.Within(t, 30*time.Second, at.API+" accepts the link", func() bool {
			status, _, _ := at.Do(http.MethodPost, "/call/join", `{"invitation":"`+link[1]+`"}`)
			return status == http.StatusCreated
		})
	}
}

// A single server becomes a cluster, which Elixir joins, and whose secret is then rotated.
func TestPresetGrowsAndRotates(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	one, two := presetServer{lab.AddHost("192.0.2.1/24"), t.TempDir()}, presetServer{lab.AddHost("192.0.2.2/24"), t.TempDir()}
	const servers = "192.0.2.1,192.0.2.2"
	secret, next := rand.Text()+rand.Text(), rand.Text()+rand.Text()
	n1 := one.start(t).WaitUp(t)
	n1.MustPostRoom(t, `{"roomId":"standup"}`)
	oldLink := invite(t, n1, "standup")
	n1.Stop(t)

	n1 = one.start(t, clusterOf(servers, secret)...).WaitUp(t)
	n2 := two.start(t, clusterOf(servers, next)...).WaitUp(t)
	const mismatch = "the two nodes do not have the same FJ_CLUSTER_SECRET"
	logs(t, n1.Process, mismatch)
	logs(t, n2.Process, mismatch)
	says := func(f *testkit.Fjord, want string) {
		t.Helper()
		testkit.Within(t, 30*time.Second, "the overview says: "+want, func() bool {
			_, body, _ := f.Do(http.MethodGet, "/cluster/view", "")
			return strings.Contains(body, want)
		})
	}
	says(n2, "Copy FJ_CLUSTER_SECRET")
	n2.Stop(t)
	n2 = two.start(t, clusterOf(servers, secret)...).WaitUp(t)
	oldLink(n2)
	n1.Stop(t)
	n2.Stop(t)
	n2 = two.start(t, clusterOf(servers, secret)...).WaitUp(t)
	oldLink(n2)
	newLink := invite(t, n2, "standup")

	n1 = one.start(t, clusterOf(servers, next, "FJ_CLUSTER_SECRET_OLD", secret)...).WaitUp(t)
	newLink(n1)
	says(n1, "the old FJ_CLUSTER_SECRET")
	app := testkit.Terminal{Host: lab.AddHost("192.0.2.5/24"), Dir: t.TempDir()}
	join := func(room string, env ...string) {
		t.Helper()
		app.Env = env
		commands := strings.Join(testkit.Doc(t, "docs/cluster/elixir.md", "Connect without a release", 2), "\n")
		if out := app.Run(t, strings.Replace(commands, "demo", room, 1)); !strings.Contains(out, `id: "`+room+`"`) {
			t.Errorf("Elixir printed: %s", out)
		}
	}
	join("before", "FJ_CLUSTER_SECRET="+secret)
	n1.Stop(t)
	n2.Stop(t)
	one.start(t, clusterOf(servers, next)...).WaitUp(t)
	join("during", "FJ_CLUSTER_SECRET="+next, "FJ_CLUSTER_SECRET_OLD="+secret)
	join("demo", "FJ_CLUSTER_SECRET="+next)
}

// One server has two address families, one is behind NAT, and one is not in DNS yet.
func TestPresetFindsEachAddress(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	testkit.StartDNS(t, lab.AddHost("192.0.2.53/24")).Set(t, "app.internal", "2001:db8::1", "192.0.2.1", "192.0.2.2")
	settings := clusterOf("App.Internal", rand.Text()+rand.Text())
	start := func(h *testkit.Host) *testkit.Fjord {
		h.SetResolver("192.0.2.53")
		return presetServer{h, t.TempDir()}.start(t, settings...)
	}
	first, unlisted := start(lab.AddHost("192.0.2.1/24", "2001:db8::1/64")), start(lab.AddHost("192.0.2.3/24"))
	router := lab.AddHost("192.0.2.2/24")
	inside := lab.AddInside(router, "10.0.0.1/24", "10.0.0.2/24")
	lab.Publish(router, inside, 4369, 9000)
	if refused := start(inside); refused.WaitExit(t, time.Minute) == 0 || !strings.Contains(refused.Log(), "set FJ_DIST_NODE_NAME=fjord@ADDRESS") {
		t.Errorf("behind NAT without hairpinning: %s", refused.Log())
	}
	router.Nft(`table ip hairpin {
		chain pre { type nat hook prerouting priority -110; ip daddr 192.0.2.2 tcp dport 9000 dnat to 10.0.0.2; }
		chain post { type nat hook postrouting priority 90; ip saddr 10.0.0.2 ip daddr 10.0.0.2 masquerade; }
	}` + "\n")
	start(inside)
	logs(t, unlisted.Process, "FJ_CLUSTER_SERVERS has no address of this machine")
	testkit.Within(t, time.Minute, "three members, named by their IPv4 addresses", func() bool {
		_, body, _ := first.Do(http.MethodGet, "/cluster", "")
		return strings.Contains(body, `"members":3`) && strings.Contains(body, "fjord@192.0.2.2") && !strings.Contains(body, "fjord@2001")
	})
}
