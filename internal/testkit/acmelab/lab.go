// Package acmelab is a small Internet for tests of FJ_DOMAIN: a name server and Let's Encrypt's
// test CA, Pebble, in network namespaces that have no route to any other network.
package acmelab

import (
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

const (
	// NameServer is the address of the name server, which also runs the CA.
	NameServer = "192.0.2.53"
	// Directory is the CA's FJ_ACME_DIRECTORY.
	Directory = "https://" + caName + "/dir"

	caName        = "ca.example.com"
	rootFile      = "root.pem"
	directoryFile = "directory.pem"
)

// Options configure the CA.
type Options struct {
	Validity time.Duration // of certificates; 0: Pebble's default
	Refused  []string      // names and addresses that it does not certify
}

// Lab is the network 192.0.2.0/24 with names below example.com.
type Lab struct {
	*testkit.Lab
	DNS    *testkit.DNS
	CA     *testkit.Process
	CAHost *testkit.Host
	// Root verifies the certificates that the CA issues, and DirectoryRoot the CA's own HTTPS.
	// Both are PEM files that every user can read.
	Root, DirectoryRoot string
	// Token is the API token of the lab's servers.
	Token string

	t testing.TB
}

// New starts the name server and the CA.
func New(t testing.TB, o Options) *Lab {
	t.Helper()
	testkit.NeedTools(t, "curl")
	dir := OpenDir(t)
	l := &Lab{Lab: testkit.NewLab(t), Root: filepath.Join(dir, rootFile), DirectoryRoot: filepath.Join(dir, directoryFile), Token: rand.Text(), t: t}
	l.CAHost = l.AddHost(NameServer + "/24")
	l.DNS = testkit.StartDNS(t, l.CAHost, "--local=/example.com/", "--host-record="+caName+","+NameServer)
	testkit.WriteCertificate(t, l.DirectoryRoot, filepath.Join(dir, "key.pem"), 1, caName)
	if err := os.Chmod(l.DirectoryRoot, 0o644); err != nil {
		t.Fatal(err)
	}
	settings, err := json.Marshal(pebbleSettings{o, dir})
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	// Pebble also rejects 5 % of all nonces. Without reuse, every order is validated.
	l.CA = testkit.Start(t, testkit.Command{Name: "Pebble", Path: self, Host: l.CAHost, Env: []string{
		pebbleVariable + "=" + string(settings), "PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0",
	}})
	testkit.Within(t, 10*time.Second, "the CA listens", func() bool { return testkit.PortOpen(l.CAHost, NameServer+":443") })
	return l
}

// OpenDir makes a folder that every user can read, unlike one of t.TempDir.
func OpenDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "fjord-acme")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// AddHost adds a machine that uses the lab's name server.
func (l *Lab) AddHost(addresses ...string) *testkit.Host {
	h := l.Lab.AddHost(addresses...)
	h.SetResolver(NameServer)
	return h
}

// Point sets the addresses of a name, and waits until the name server has them.
func (l *Lab) Point(name string, addresses ...string) {
	l.t.Helper()
	l.DNS.Set(l.t, name, addresses...)
	testkit.Within(l.t, 10*time.Second, name+" resolves", func() bool {
		out, _ := l.CAHost.Try("getent", "hosts", name)
		return strings.Contains(out, addresses[len(addresses)-1]+" ")
	})
}

// Env makes Fjord use this CA.
func (l *Lab) Env() []string {
	return []string{"FJ_ACME_DIRECTORY=" + Directory, "FJ_ACME_CA_CERT_PATH=" + l.DirectoryRoot}
}

// Server is a terminal whose Fjord uses this CA, in a folder of its own.
func (l *Lab) Server(h *testkit.Host, env ...string) testkit.Terminal {
	return testkit.Terminal{Host: h, Dir: OpenDir(l.t), Env: append(l.Env(), env...)}
}

// Follow types a recipe for the service on a machine without systemd: its settings go to the
// terminal's folder, and its token becomes the lab's. It returns the command that stands for the
// recipe's last one, which starts the service. The suite "release" runs the recipe as it is.
func (l *Lab) Follow(server testkit.Terminal, recipe []string) (start string) {
	l.t.Helper()
	last := len(recipe) - 1
	if !strings.HasPrefix(recipe[last], "systemctl ") {
		l.t.Fatalf("the recipe ends with %s", recipe[last])
	}
	for _, command := range recipe[:last] {
		server.Run(l.t, strings.ReplaceAll(command, "/etc/fjord/", ""))
	}
	l.Token = server.Setting(l.t, "FJ_SERVER_API_TOKEN")
	return "fjord --env-file fjord.env"
}

// Client is a terminal whose curl and fjord trust this CA.
func (l *Lab) Client(h *testkit.Host, env ...string) testkit.Terminal {
	return testkit.Terminal{Host: h, Env: append([]string{"CURL_CA_BUNDLE=" + l.Root, "SSL_CERT_FILE=" + l.Root}, env...)}
}

// Curl runs curl, which trusts only this CA.
func (l *Lab) Curl(from *testkit.Host, args ...string) (string, error) {
	return from.Try("curl", append([]string{"--silent", "--show-error", "--noproxy", "*", "--max-time", "20", "--cacert", l.Root}, args...)...)
}

// WaitReady waits until curl verifies the server at an https URL, and the server is ready.
func (l *Lab) WaitReady(from *testkit.Host, url string) {
	l.t.Helper()
	testkit.Within(l.t, time.Minute, url+" has a valid certificate", func() bool {
		_, err := l.Curl(from, "--fail", url+"/readyz")
		if err != nil {
			time.Sleep(200 * time.Millisecond) // each try costs a process and a handshake
		}
		return err == nil
	})
}

// Issued counts the certificates that the CA has issued.
func (l *Lab) Issued() int { return len(l.CA.Matches(`Issued certificate serial`)) }

// Connect gives the Debian system in a folder the lab's name server and CA. It returns the
// variables that make its Fjord use that CA.
func (l *Lab) Connect(root string) []string {
	l.t.Helper()
	const trusted = "/etc/test-ca.pem"
	pem, err := os.ReadFile(l.DirectoryRoot)
	if err != nil {
		l.t.Fatal(err)
	}
	for name, text := range map[string][]byte{trusted: pem, "/etc/resolv.conf": []byte("nameserver " + NameServer + "\n")} {
		_ = os.Remove(filepath.Join(root, name)) // it may be a link that leads out of the folder
		if err := os.WriteFile(filepath.Join(root, name), text, 0o644); err != nil {
			l.t.Fatal(err)
		}
	}
	return []string{"FJ_ACME_DIRECTORY=" + Directory, "FJ_ACME_CA_CERT_PATH=" + trusted}
}

// Calls has two clients on a machine exchange video by every transport that the server at a URL
// offers. Its token is l.Token, and its UDP media address must begin with media.
func (l *Lab) Calls(from *testkit.Host, url, media string) {
	l.t.Helper()
	testkit.Within(l.t, 30*time.Second, "a call at "+media, func() bool { // the command's own timeouts are short
		p := l.Client(from, "FJ_SERVER_API_TOKEN="+l.Token).Type(l.t, "fjord check --media="+url)
		code := p.WaitExit(l.t, time.Minute)
		if code == 0 && strings.Contains(p.Log(), "ok      media over UDP, at "+media) && strings.Contains(p.Log(), "ok      media over TLS") {
			return true
		}
		l.t.Logf("status %d\n%s", code, p.Log())
		time.Sleep(time.Second)
		return false
	})
}
