//go:build e2e

package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// The README's server recipe leads to a call with cameras between two browsers, one of which can
// reach only TCP 443. With FJORD_SOAK, the server is a fresh Debian system with the package.
func TestServerRecipe(t *testing.T) {
	overlap(t, heavy)
	const url = "https://call.example.com"
	lab := acmelab.New(t, acmelab.Options{})
	server, open := lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.10/24")
	open.Run("ip", "route", "add", "default", "dev", "eth0") // browsers look for one
	firewalled := lab.AddBehindFirewall("192.0.2.11/24", netem.Shape{Delay: 20, Jitter: 5, Loss: 1})
	firewalled.SetHosts("127.0.0.1 localhost", "192.0.2.1 call.example.com") // the firewall blocks DNS too
	lab.Point("call.example.com", "192.0.2.1")
	terminal := lab.Server(server)
	command := lab.Follow(terminal, testkit.Doc(t, "docs/operate/https.md", "Set the variables yourself", 3))
	if os.Getenv("FJORD_SOAK") == "" {
		terminal.Type(t, command)
	} else {
		root := debianWithPackage(t)
		testkit.Terminal{Dir: filepath.Join(root, "root")}.SaveSettings(t, terminal.Settings(t))
		testkit.Start(t, testkit.Command{
			Name: command, Path: "chroot", Args: []string{root, "/bin/sh", "-c", "cd /root && exec env -u STATE_DIRECTORY " + command}, Host: server, Env: lab.Connect(root),
		})
	}
	lab.WaitReady(open, url) // curl verifies the certificate, which the test's browsers do not

	browse := func(host *testkit.Host, url string) *dashboard {
		b := startBridgeUnder(t, "chromium", "dashboard.mjs", host, host.Under())
		t.Cleanup(b.close)
		return b.openURL(t, url, 800, 600)
	}
	d := browse(open, "http://call.example.com/dashboard")
	d.fill(lab.Token)
	d.says("#link", "live")
	d.part("rooms")
	d.click("Create a room")
	d.says("#said", "Room ", " is on ")
	d.click("Invite")
	d.says("#link-to-call", url+"/call#")
	var link string
	d.do("evaluate", map[string]any{"code": `document.querySelector("#link-to-call").href`}, &link)
	ana, ben := d.visit("Ana", link, 800, 600), &visitor{browse(firewalled, link), "Ben"}
	d.close()
	ana.join("camera")
	ben.join("camera")
	ana.sees("Ben")
	ben.sees("Ana")
	ana.hears("Ben")
	ben.hears("Ana")
}

func debianWithPackage(t *testing.T) (root string) {
	t.Helper()
	root, clone, dist := testkit.DebianRoot(t), filepath.Join(t.TempDir(), "clone"), filepath.Join(t.TempDir(), "dist")
	run := func(line ...string) {
		if out, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", strings.Join(line, " "), err, out)
		}
	}
	run("git", "clone", "--quiet", testkit.Root(t), clone)
	testkit.MakeRelease(t, clone, dist)
	run("sh", "-ec", `cp "$0"/*.deb "$1/fjord.deb"; chroot "$1" dpkg -i /fjord.deb`, dist, root)
	return root
}
