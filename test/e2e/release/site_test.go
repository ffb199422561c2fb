//go:build e2e

package release

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
	"github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

const (
	domain       = "call.example.com"
	settingsPath = "/etc/fjord/fjord.env"
)

// site is an operator's machines, name server and CA.
type site struct {
	*acmelab.Lab
	t       *testing.T
	clients *testkit.Host
	serving []*machine // those that the domain names
}

// machine is a Debian system with systemd.
type machine struct {
	booted
	t       *testing.T
	api     *testkit.Fjord  // the domain, resolved to this machine
	client  sfupeer.Options // of a client that connects there
	labOnly []string        // the variables that name the lab's CA
}

func newSite(t *testing.T) *site {
	lab := acmelab.New(t, acmelab.Options{})
	return &site{Lab: lab, t: t, clients: lab.AddHost("192.0.2.9/24")}
}

// addMachine boots a system whose /var/lib/fjord is a file system of its own, which a test can fill.
func (s *site) addMachine(address string, packages ...string) *machine {
	t := s.t
	t.Helper()
	d := &debian{root: testkit.DebianRoot(t, packages...), host: s.AddHost(address + "/24")}
	d.run(t, "systemctl set-default multi-user.target 2>&1")
	m := &machine{t: t, labOnly: s.Connect(d.root), api: testkit.Reach(serverURL)}
	m.booted = d.boot(t)
	m.run("mkdir /var/lib/fjord", "mount -t tmpfs -o size=20G,mode=755 tmpfs /var/lib/fjord")
	t.Cleanup(func() {
		if t.Failed() {
			journal, _ := m.try("journalctl -u fjord -u fjord-epmd -o cat | tail -n 150")
			t.Logf("---- journal of %s ----\n%s", address, journal)
		}
	})

	pem, err := os.ReadFile(s.Root)
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(pem) {
		t.Fatalf("the CA's root: %v", err)
	}
	m.api.Client().Transport = &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots},
		DialContext: func(ctx context.Context, network, to string) (net.Conn, error) {
			return s.clients.Dial(ctx, network, strings.Replace(to, domain, address, 1))
		},
	}
	m.client, err = call.Options(s.clients)
	s.must(err, "the clients' network")
	m.client.HTTP = &http.Client{Transport: m.api.Client().Transport}
	return m
}

// serve points the domain at these machines.
func (s *site) serve(machines ...*machine) {
	var addresses []string
	for _, m := range machines {
		addresses = append(addresses, m.address())
	}
	s.serving = machines
	s.Point(domain, addresses...)
}

func (s *site) others(m *machine) []*machine {
	return slices.DeleteFunc(slices.Clone(s.serving), func(o *machine) bool { return o == m })
}

// request sends the backend's request, which must succeed, and decodes the response's data.
func (s *site) request(m *machine, method, path, body string, data any) {
	s.t.Helper()
	status, text, err := m.api.As(s.Token).Do(method, path, body)
	if err == nil && data != nil && status < http.StatusMultipleChoices {
		err = json.Unmarshal([]byte(text), &struct{ Data any }{data})
	}
	if err != nil || status >= http.StatusMultipleChoices {
		s.t.Fatalf("%s %s at %s: %d %s %v", method, path, m.address(), status, text, err)
	}
}

// together runs a command on several machines at the same time.
func together(machines []*machine, command string) {
	var running sync.WaitGroup
	for _, m := range machines {
		running.Go(func() {
			if out, err := m.try(command); err != nil {
				m.t.Errorf("%s on %s: %v\n%s", command, m.address(), err, out)
			}
		})
	}
	running.Wait()
}

func (m *machine) address() string { return m.host.Addr() }

// run types commands as root, in root's home folder. Each must exit with status 0.
func (m *machine) run(commands ...string) (output string) {
	m.t.Helper()
	for _, command := range commands {
		began := time.Now()
		out, err := m.try("cd /root\n" + command)
		m.t.Logf("%s# %s (%s)", m.address(), command, time.Since(began).Round(100*time.Millisecond))
		if err != nil {
			m.t.Fatalf("%v\n%s", err, out)
		}
		output += out
	}
	return output
}

// fails types a command that must exit with another status than 0, and print this text.
func (m *machine) fails(command, text string) {
	m.t.Helper()
	out, err := m.try("cd /root\n" + command)
	if err == nil || !strings.Contains(out, text) {
		m.t.Fatalf("%s# %s: %v, want a failure with %q\n%s", m.address(), command, err, text, out)
	}
}

// prints types a command that must exit with status 0, and print this text.
func (m *machine) prints(command, text string) (output string) {
	m.t.Helper()
	output = m.run(command)
	if !strings.Contains(output, text) {
		m.t.Fatalf("%s# %s does not print %q:\n%s", m.address(), command, text, output)
	}
	return output
}

// await repeats a check until it exits with status 0, as an operator does after a start.
func (m *machine) await(check string) (output string) {
	m.t.Helper()
	passed := false
	defer func() {
		if !passed {
			m.t.Log(output)
		}
	}()
	testkit.Within(m.t, 10*time.Second, m.address()+"# "+check, func() bool {
		var err error
		if output, err = m.try(check); err != nil {
			time.Sleep(200 * time.Millisecond) // each try starts the program
		}
		passed = err == nil
		return passed
	})
	return output
}

func (m *machine) waitReady() {
	m.t.Helper()
	testkit.Within(m.t, 10*time.Second, m.address()+" is ready", m.api.Ready)
}

func (m *machine) settings() testkit.Terminal {
	return testkit.Terminal{Dir: filepath.Join(m.root, filepath.Dir(settingsPath))}
}

func (m *machine) set(lines ...string) {
	m.t.Helper()
	m.settings().SaveSettings(m.t, m.settings().Settings(m.t)+strings.Join(lines, "\n")+"\n")
}

func (m *machine) unset(names ...string) {
	m.t.Helper()
	lines := regexp.MustCompile(`(?m)^(` + strings.Join(names, "|") + `)=.*\n`)
	m.settings().SaveSettings(m.t, lines.ReplaceAllString(m.settings().Settings(m.t), ""))
}

func (m *machine) copySettingsTo(others ...*machine) {
	m.t.Helper()
	for _, o := range others {
		o.settings().SaveSettings(m.t, m.settings().Settings(m.t))
	}
}

// download puts a package into root's home folder, in place of an earlier one.
func (m *machine) download(deb string) {
	m.t.Helper()
	command(m.t, filepath.Join(m.root, "root"), "sh", "-ec", `rm -f fjord_*.deb; cp "$0" .`, deb)
}

// packageScript makes a package from a binary and the units, settings and scripts in ./release.
// The program in release/ would also compile the binary and the npm packages.
const packageScript = `deb=$0 binary=$1 version=$2 tree=$0.tree
install -D -m 755 "$binary" "$tree/usr/bin/fjord"
install -D -m 644 -t "$tree/usr/lib/systemd/system" release/systemd/*.service
install -D -m 755 -t "$tree/DEBIAN" release/debian/*
if grep -q /usr/share/fjord/fjord.env release/debian/postinst; then
  install -D -m 644 -t "$tree/usr/share/fjord" release/systemd/fjord.env
else # the last release
  install -D -m 640 -t "$tree/etc/fjord" release/systemd/fjord.env
  echo /etc/fjord/fjord.env >"$tree/DEBIAN/conffiles"
fi
printf 'Package: fjord\nVersion: %s\nArchitecture: all\nMaintainer: test\nDescription: test\n' "$version" >"$tree/DEBIAN/control"
dpkg-deb -Znone --build "$tree" "$deb"`

func debianPackage(t *testing.T, source, binary, version string) string {
	t.Helper()
	deb := filepath.Join(t.TempDir(), fmt.Sprintf("fjord_%s_all.deb", version))
	command(t, source, "sh", "-ec", packageScript, deb, binary, version)
	return deb
}

// releasedPackage has the binary, the units and the settings of the last release.
func releasedPackage(t *testing.T) string {
	t.Helper()
	binary := testkit.ReleaseBinary(t)
	source := t.TempDir()
	command(t, testkit.Root(t), "sh", "-ec", `git archive "$0" release | tar -x -C "$1"`, testkit.Release, source)
	return debianPackage(t, source, binary, "0")
}
