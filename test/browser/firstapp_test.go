//go:build e2e

package browser

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// saveFirstApp writes the guide's backend and page into a folder.
func saveFirstApp(t *testing.T, dir string) {
	t.Helper()
	testkit.NeedTools(t, "node")
	for name, text := range map[string]string{
		"server.mjs": testkit.Block(t, "docs/start/first-app.md", "Write the backend", "js"),
		"index.html": testkit.Block(t, "docs/start/first-app.md", "Write the page", "html"),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// joinFirstApp opens the guide's page in a second tab, and joins in both.
func joinFirstApp(first *dashboard) []*dashboard {
	first.t.Helper()
	tabs := []*dashboard{first, first.another("http://localhost:3000")}
	for _, tab := range tabs {
		tab.click("Join")
		tab.says("#status", "You are in the call.")
	}
	playEachOther(first.t, tabs)
	return tabs
}

// playEachOther waits until each tab has played ten further frames of a remote video.
func playEachOther(t *testing.T, tabs []*dashboard) {
	t.Helper()
	const frames = `Math.max(0, ...[...document.querySelectorAll("#videos video:not([data-local])")].map(` + framesOf + `))`
	for _, tab := range tabs {
		least := -1 // a new element counts from 0 again
		testkit.Within(t, joinLimit, "the other tab's video plays", func() bool {
			var n int
			tab.do("evaluate", map[string]any{"code": frames}, &n)
			if least < 0 || n < least {
				least = n
			}
			return n >= least+10
		})
	}
}

// TestFirstAppPage follows the guide to a first app on one computer: two tabs of its page show each other's video.
func TestFirstAppPage(t *testing.T) {
	overlap(t, heavy)
	host := testkit.NewLab(t).AddHost("192.0.2.1/24")
	host.Run("ip", "route", "add", "default", "dev", "eth0") // browsers look for one
	// As root, the server gets the guide's port 8443 only if 443 is taken.
	taken, err := host.Listen("tcp", ":443")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = taken.Close() })
	terminal := testkit.Terminal{Host: host, Dir: t.TempDir()}
	start := testkit.Doc(t, "docs/start/first-app.md", "Start a server", 2)
	if printed := terminal.Run(t, start[0]); !strings.Contains(printed, "https://192.0.2.1:8443") {
		t.Fatalf("it does not print the guide's URL:\n%s", printed)
	}
	terminal.Serve(t, start[1], "192.0.2.1:8443")
	saveFirstApp(t, terminal.Dir)
	terminal.Serve(t, testkit.Doc(t, "docs/start/first-app.md", "Join the call", 1)[0], "127.0.0.1:3000")
	tabs := joinFirstApp(openOn(t, "chromium", host, "http://localhost:3000"))

	requests := testkit.Doc(t, "docs/start/first-app.md", "Inspect and delete the room", 2)
	type peer struct {
		Status string
		Tracks []any
	}
	var room struct{ Data struct{ Peers []peer } }
	response := terminal.Run(t, requests[0])
	err = json.Unmarshal([]byte(response), &room)
	if err != nil || len(room.Data.Peers) != 2 || slices.ContainsFunc(room.Data.Peers, func(p peer) bool { return p.Status != "connected" || len(p.Tracks) != 2 }) {
		t.Errorf("the room lacks two connected peers with two tracks each: %v: %s", err, response)
	}
	terminal.Run(t, requests[1])
	for _, tab := range tabs {
		tab.says("#status", "This call has ended.")
	}
}

// TestFirstAppOnTwoServers follows the rest of that guide: the same application calls through a public
// server, a second server joins during the call, and the first one stops.
func TestFirstAppOnTwoServers(t *testing.T) {
	in := newInstallation(t, "https://"+clusterName, 2)
	both := in.servers
	first, second := both[0], both[1]
	in.servers = both[:1]
	in.Point(clusterName, first.Host.Addr())
	public := testkit.Doc(t, "docs/start/first-app.md", "Move to a public server", 3)
	in.initialize(public[0])
	in.start(first)
	in.WaitReady(in.client, in.url)

	computer := testkit.Terminal{Host: in.client, Dir: t.TempDir()}
	saveFirstApp(t, computer.Dir)
	if err := os.WriteFile(filepath.Join(computer.Dir, "public.env"), []byte("FJ_JOIN_KEY="+first.Setting(t, "FJ_JOIN_KEY")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	computer.Serve(t, public[2], "127.0.0.1:3000")
	b := startBridgeUnder(t, "chromium", "dashboard.mjs", in.client, in.client.Under())
	t.Cleanup(b.close)
	tabs := joinFirstApp(b.openURL(t, "http://localhost:3000", 1280, 900))

	stopFirst := func() {
		first.process.Signal(t, syscall.SIGTERM)
		first.process.WaitExit(t, time.Minute)
	}
	in.initialize(testkit.Doc(t, "docs/start/first-app.md", "Add a second server", 4)[0])
	stopFirst()
	second.SaveSettings(t, first.Settings(t))
	in.servers = both
	in.start(both...)
	if printed := in.fjord(second, "check"); !strings.Contains(printed, "2 members") {
		t.Errorf("fjord check:\n%s", printed)
	}
	in.Point(clusterName, first.Host.Addr(), second.Host.Addr())
	playEachOther(t, tabs)

	stopFirst()
	playEachOther(t, tabs)
}
