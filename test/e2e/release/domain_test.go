//go:build e2e

package release

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
)

const serverURL = "https://call.example.com"

// booted is a Debian system whose systemd runs.
type booted struct {
	*debian
	systemd *testkit.Process
}

func (d *debian) boot(t *testing.T) booted {
	t.Helper()
	b := booted{d, d.start(t)}
	testkit.Within(t, time.Minute, "the system has booted", func() bool {
		out, _ := b.try("systemctl is-system-running --wait")
		return out == "running\n" || out == "degraded\n"
	})
	return b
}

// try runs a command line in a root shell of the running system.
func (b booted) try(line string) (string, error) {
	pid := strconv.Itoa(b.systemd.Pid)
	child, err := os.ReadFile(filepath.Join("/proc", pid, "task", pid, "children"))
	if err != nil {
		return "", err
	}
	// Until systemd is the first process, its root is still this machine's.
	first := strings.TrimSpace(string(child))
	if name, _ := os.ReadFile(filepath.Join("/proc", first, "comm")); first == "" || string(name) != "systemd\n" {
		return "", os.ErrNotExist
	}
	return b.host.Try("nsenter", "--target", first, "--all", "--root", "--wd", "env", "-i", "PATH=/usr/local/bin:/usr/bin:/usr/sbin", "sh", "-ec", line)
}

func (b booted) shell(t *testing.T, line string) string {
	t.Helper()
	out, err := b.try(line)
	if err != nil {
		journal, _ := b.try("journalctl -u fjord")
		t.Fatalf("%s: %v\n%s\n%s", line, err, out, journal)
	}
	return out
}

// The README's recipe, as typed, leaves a service that binds ports 443 and 80 with the unit's user
// and sandbox, and stores its certificate.
func TestUnitWithDomain(t *testing.T) {
	recipe := testkit.Doc(t, "README.md", "Run it on a server", 3)[:2]
	lab := acmelab.New(t, acmelab.Options{})
	d := &debian{root: testkit.DebianRoot(t), host: lab.AddHost("192.0.2.1/24")}
	client := lab.AddHost("192.0.2.9/24")
	lab.Point("call.example.com", "192.0.2.1")
	command(t, "", "cp", only(t, "*.deb"), filepath.Join(d.root, "fjord.deb"))
	d.run(t, "systemctl set-default multi-user.target 2>&1")
	settings := lab.Connect(d.root)
	system := d.boot(t)
	system.shell(t, `dpkg -i /fjord.deb; printf '%s\n' `+strings.Join(settings, " ")+" >>/etc/fjord/fjord.env")
	system.shell(t, strings.Join(recipe, "\n"))
	lab.Token = testkit.Terminal{Dir: filepath.Join(d.root, "etc/fjord")}.Setting(t, "FJ_SERVER_API_TOKEN")

	lab.WaitReady(client, serverURL)
	lab.Calls(client, serverURL, "192.0.2.1:50000")
	if out, err := lab.Curl(client, "--fail", "--location", "http://call.example.com/readyz"); err != nil {
		t.Errorf("port 80: %v: %s", err, out)
	}
	if out := system.shell(t, "fjord check; systemctl is-enabled fjord"); strings.Contains(out, "FJ_SERVER_API_TOKEN") || !strings.HasSuffix(out, "\nenabled\n") {
		t.Errorf("fjord check: %s", out)
	}
	if out := system.shell(t, "stat -c '%a %U %G' /etc/fjord/fjord.env; fjord token weekly ana"); !strings.HasPrefix(out, "640 root fjord\neyJ") {
		t.Errorf("the settings' mode and owner, and a join token: %s", out)
	}
	if out := system.shell(t, "stat -c '%a %U' /var/lib/fjord/fishjam_resources/certificates/*/call.example.com.pem"); out != "600 fjord\n" {
		t.Errorf("the certificate has mode and owner %s", out)
	}
	upgradeKeepsLinks(t, system, lab, client)
}

// upgradeKeepsLinks follows "Upgrade a single server". The CA is down, so the certificate must come from the disk.
func upgradeKeepsLinks(t *testing.T, system booted, lab *acmelab.Lab, client *testkit.Host) {
	t.Helper()
	post := func(path, body string) string {
		t.Helper()
		out, err := lab.Curl(client, "--fail-with-body", "--oauth2-bearer", lab.Token, "-H", "content-type: application/json", "-d", body, serverURL+path)
		if err != nil {
			t.Fatalf("POST %s: %v: %s", path, err, out)
		}
		return out
	}
	post("/room", `{"roomId":"weekly"}`)
	_, rest, _ := strings.Cut(post("/room/weekly/invitation", "{}"), "#")
	invitation, _, _ := strings.Cut(rest, `"`)
	lab.CA.Kill(t)

	const process = "systemctl show --property=MainPID fjord"
	before := system.shell(t, process)
	system.shell(t, "cd /root; cp /fjord.deb fjord_new.deb\n"+strings.Join(testkit.Doc(t, "docs/operate/restarts.md", "Upgrade a single server", 3), "\n"))
	if system.shell(t, process) == before {
		t.Error("the old process still runs")
	}
	lab.WaitReady(client, serverURL)
	post("/call/join", `{"invitation":"`+invitation+`"}`)
	lab.Calls(client, serverURL, "192.0.2.1:50000")
}

// After make install, the README's recipe needs no other step: the unit's user exists.
func TestMakeInstallAsRoot(t *testing.T) {
	d := newDebian(t)
	command(t, testkit.Root(t), "sh", "-ec", `mkdir -p "$0/bin"; cp --parents -r scripts/install.sh release/systemd "$0"; cp "$1" "$0/bin/fjord"`,
		filepath.Join(d.root, "clone"), testkit.Binary(t))
	out := d.run(t, "unset FJORD_BIN; /clone/scripts/install.sh && /clone/scripts/install.sh")
	for _, line := range testkit.Doc(t, "README.md", "Run it on a server", 3)[:2] {
		if !strings.Contains(out, line) {
			t.Errorf("it does not print %s:\n%s", line, out)
		}
	}
	if out := d.run(t, "stat -c '%a %U %G' /etc/fjord/fjord.env; id -un fjord"); out != "640 root fjord\nfjord\n" {
		t.Errorf("the settings' mode and owner, and the user: %s", out)
	}
	d.run(t, "systemd-analyze verify --man=no fjord.service && systemctl enable fjord 2>&1")
}
