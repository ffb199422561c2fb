//go:build e2e

package netns

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
)

// explains waits until the log and fjord check both have a cause and its fix.
func (s *site) explains(t *testing.T, p *testkit.Process, expr string) {
	t.Helper()
	logs(t, p, expr)
	s.checkUntil(t, "fails with "+expr, func(out string, code int) bool { return code == 1 && regexp.MustCompile("(?s)"+expr).MatchString(out) })
}

// A CA that accepts the connection and stays silent does not delay a shutdown.
func TestDomainStopsDuringARequest(t *testing.T) {
	t.Parallel()
	s := newSite(t, acmelab.Options{})
	s.Point(domain, "192.0.2.1")
	s.CA.Signal(t, syscall.SIGSTOP)
	defer s.CA.Kill(t)
	p := s.start(t)
	logs(t, p, "Requesting a certificate")
	p.Signal(t, syscall.SIGTERM)
	if code := p.WaitExit(t, 10*time.Second); code != 0 {
		t.Errorf("status %d", code)
	}
}

// After the correction, the server obtains its certificate. It advertises its own address throughout.
func TestDomainPointsElsewhere(t *testing.T) {
	t.Parallel()
	s := newSite(t, acmelab.Options{})
	s.Point(domain, "192.0.2.9")
	p := s.start(t)
	s.explains(t, p, `There is no certificate for call.example.com. DNS points elsewhere: call.example.com resolves to 192.0.2.9, but this machine has 192.0.2.1\..*Change or delete`)
	s.Point(domain, "192.0.2.1")
	logs(t, p, "The media address is now 192.0.2.1")
	s.WaitReady(s.client, domainURL)
	s.Calls(s.client, domainURL, "192.0.2.1:50000")
}

func TestDomainFaults(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ca    acmelab.Options
		setUp func(t *testing.T, s *site)
		want  string
	}{
		"both ports are closed": {
			setUp: func(_ *testing.T, s *site) { s.closePorts("80, 443") },
			want:  `Port 443 is closed: call.example.com resolves to this machine .*Open TCP port 443`,
		},
		"no DNS record": {
			setUp: func(t *testing.T, s *site) {
				s.DNS.Set(t, domain)
				s.Point("later.example.com", "192.0.2.9")
			},
			want: `There is no certificate for call.example.com. call.example.com has no DNS record.*Add an A or AAAA record .* 192.0.2.1`,
		},
		"the CA refuses": {
			ca:   acmelab.Options{Refused: []string{domain}},
			want: `The CA refuses: .*\(rejectedIdentifier\).*Set FJ_DOMAIN to a public name`,
		},
		"the CA is down": {
			setUp: func(t *testing.T, s *site) { s.CA.Kill(t) },
			want:  `The CA at https://ca.example.com/dir cannot be reached: .*connection refused.*Allow outgoing HTTPS`,
		},
		"the CA is not trusted": {
			setUp: func(_ *testing.T, s *site) { s.server.Env = []string{"FJ_ACME_DIRECTORY=" + acmelab.Directory} },
			want:  `The CA at https://ca.example.com/dir is not trusted.*ca-certificates.*FJ_ACME_CA_CERT_PATH`,
		},
		"the storage is not writable": {
			setUp: func(t *testing.T, s *site) {
				s.withoutRoot(t, "--inh-caps=+net_bind_service --ambient-caps=+net_bind_service")
			},
			want: `The storage is not writable: .*permission denied.*Let user 65534 write to .*FJ_ACME_STORAGE_PATH`,
		},
		"no permission to bind": {
			setUp: func(t *testing.T, s *site) { s.withoutRoot(t, "") },
			want:  `443: (bind: )?permission denied: set FJ_PORT .*setcap cap_net_bind_service`,
		},
		"another program has 443": {
			setUp: func(t *testing.T, s *site) {
				testkit.Start(t, testkit.Command{Path: testkit.Binary(t), Host: s.server.Host, Env: []string{"FJ_PORT=443", "FJ_METRICS_PORT=9468"}})
				testkit.Within(t, 10*time.Second, "443 is taken", func() bool { return testkit.PortOpen(s.server.Host, "127.0.0.1:443") })
			},
			want: `443.*(address already in use.*stop the program|Stop it)`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, c.ca)
			s.Point(domain, "192.0.2.1")
			if c.setUp != nil {
				c.setUp(t, s)
			}
			s.explains(t, s.start(t), c.want)
			if n := s.Issued(); n != 0 {
				t.Errorf("%d certificates were issued", n)
			}
		})
	}
}

// withoutRoot makes the server's terminal run fjord as user 65534.
func (s *site) withoutRoot(t *testing.T, capabilities string) {
	t.Helper()
	testkit.NeedTools(t, "setpriv")
	dir := acmelab.OpenDir(t)
	script := filepath.Join(dir, "script")
	text := "#!/bin/sh\nexec setpriv --reuid=65534 --regid=65534 --clear-groups " + capabilities + " " + dir + `/program "$@"` + "\n"
	if err := os.WriteFile(script, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	// Copied by another process: a file that this one has open for writing cannot be executed.
	for from, to := range map[string]string{script: "fjord", testkit.Binary(t): "program"} {
		if out, err := exec.Command("install", from, filepath.Join(dir, to)).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, strings.TrimSpace(string(out)))
		}
	}
	s.server.Env = append(s.server.Env, "PATH="+dir+":"+os.Getenv("PATH"))
}
