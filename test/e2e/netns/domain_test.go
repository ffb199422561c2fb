//go:build e2e

package netns

import (
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
)

const (
	domain    = "call.example.com"
	domainURL = "https://" + domain
)

// site is a server for the README's command, and a client on another machine.
type site struct {
	*acmelab.Lab
	server testkit.Terminal
	client *testkit.Host
}

func newSite(t *testing.T, o acmelab.Options) *site {
	t.Helper()
	lab := acmelab.New(t, o)
	return &site{Lab: lab, server: lab.Server(lab.AddHost("192.0.2.1/24")), client: lab.AddHost("192.0.2.9/24")}
}

// command has the variables of the README's recipe.
func (s *site) command() string {
	return "FJ_DOMAIN=" + domain + " FJ_SERVER_API_TOKEN=" + s.Token + " fjord"
}

// start types that command after more variables.
func (s *site) start(t *testing.T, more ...string) *testkit.Process {
	t.Helper()
	return s.server.Type(t, strings.Join(append(more, s.command()), " "))
}

// checkUntil runs fjord check with the server's variables until its result is right.
func (s *site) checkUntil(t *testing.T, what string, right func(out string, code int) bool) {
	t.Helper()
	testkit.Within(t, time.Minute, "fjord check "+what, func() bool {
		p := s.server.Type(t, s.command()+" check")
		if code := p.WaitExit(t, 30*time.Second); !right(p.Log(), code) {
			t.Logf("fjord check: status %d\n%s", code, p.Log())
			time.Sleep(time.Second)
			return false
		}
		return true
	})
}

func (s *site) healthy(t *testing.T) {
	t.Helper()
	s.checkUntil(t, "reports no problem of the domain", func(out string, code int) bool { return code == 0 && !strings.Contains(out, domain) })
}

func (s *site) closePorts(list string) {
	s.server.Host.Nft(`table inet in { chain in { type filter hook input priority 0; iifname "eth0" tcp dport { ` + list + ` } reject with tcp reset; }; }` + "\n")
}

func (s *site) metric(t *testing.T, name string) float64 {
	t.Helper()
	text, _ := s.Curl(s.server.Host, "http://127.0.0.1:9568/metrics")
	found := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("no metric %s in\n%s", name, text)
	}
	value, err := strconv.ParseFloat(found[1], 64)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func logs(t *testing.T, p *testkit.Process, expr string) {
	t.Helper()
	testkit.Within(t, time.Minute, "the log has "+expr, func() bool { return len(p.Matches(expr)) > 0 })
}

func TestDomainFromTheREADME(t *testing.T) {
	t.Parallel()
	s := newSite(t, acmelab.Options{})
	s.Point(domain, "192.0.2.1")
	s.server.Host.SetHosts("127.0.0.1 localhost", "127.0.1.1 "+domain) // as cloud-init writes it
	first := s.server.Type(t, s.Follow(s.server, testkit.Doc(t, "docs/operate/https.md", "Set the variables yourself", 3)))
	s.WaitReady(s.client, domainURL)
	post := testkit.Doc(t, "README.md", "Run it on a server", 3)[2]
	if answer := s.Client(s.client, "FJ_SERVER_API_TOKEN="+s.Token).Run(t, post); !strings.Contains(answer, `"fishjam_address":"call.example.com"`) {
		t.Errorf("%s: %s", post, answer)
	}
	s.Calls(s.client, domainURL, "192.0.2.1:50000")
	redirected, err := s.Curl(s.client, "--fail", "--location", "--output", "/dev/null", "--write-out", "%{url_effective}", "http://"+domain+"/dashboard?a=b")
	if err != nil || !strings.HasPrefix(redirected, domainURL+"/dashboard") || !strings.HasSuffix(redirected, "?a=b") {
		t.Errorf("port 80 leads to %s: %v", redirected, err)
	}
	s.healthy(t)
	logs(t, first, "Obtained a certificate for "+domain)
	onlyOwnerReads(t, filepath.Join(s.server.Dir, "fishjam_resources", "certificates"))

	first.Stop(t)
	s.CA.Kill(t)
	s.start(t, "FJ_WEBRTC_TURN_TLS_PORT=5349", "FJ_WEBRTC_TURN_TLS_ADVERTISE=true")
	s.WaitReady(s.client, domainURL)
	s.Calls(s.client, domainURL, "192.0.2.1:50000")
}

func onlyOwnerReads(t *testing.T, storage string) {
	t.Helper()
	keys := 0
	err := filepath.Walk(storage, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", path, info.Mode())
		}
		if text, _ := os.ReadFile(path); strings.Contains(string(text), "PRIVATE KEY") {
			keys++
		}
		return nil
	})
	if err != nil || keys != 2 {
		t.Errorf("%d keys are stored, want those of the account and the certificate: %v", keys, err)
	}
}

// The server is behind NAT, and another program has port 80.
func TestDomainBehindNAT(t *testing.T) {
	t.Parallel()
	s := newSite(t, acmelab.Options{})
	router := s.server.Host
	s.server.Host = s.AddInside(router, "10.0.0.1/24", "10.0.0.2/24")
	s.server.Host.SetResolver(acmelab.NameServer)
	s.Publish(router, s.server.Host, 443, 50000)
	s.Point(domain, "192.0.2.1")
	other, err := s.server.Host.Listen("tcp", ":80")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	p := s.start(t, "FJ_ACME_EMAIL=ops@example.com")
	s.WaitReady(s.client, domainURL)
	s.Calls(s.client, domainURL, "192.0.2.1:50000")
	logs(t, p, "HTTP is not redirected to HTTPS: .*address already in use")
	s.healthy(t)
}

// On another HTTPS port, the CA validates through port 80.
func TestDomainOnAnotherPort(t *testing.T) {
	t.Parallel()
	s := newSite(t, acmelab.Options{})
	s.Point(domain, "192.0.2.1")
	s.start(t, "FJ_PORT=8443")
	s.WaitReady(s.client, domainURL+":8443")
	s.Calls(s.client, domainURL+":8443", "192.0.2.1:50000")
}

func TestDomainWithOnlyAnIPv6Record(t *testing.T) {
	t.Parallel()
	s := newSite(t, acmelab.Options{})
	for address, h := range map[string]*testkit.Host{"2001:db8::1": s.server.Host, "2001:db8::9": s.client, "2001:db8::53": s.CAHost} {
		h.Run("ip", "address", "add", address+"/64", "dev", "eth0", "nodad")
	}
	s.Point(domain, "2001:db8::1")
	s.start(t)
	s.WaitReady(s.client, domainURL)
	s.healthy(t)
	// Not a call: Pion's client has no TURN over IPv6.
	if out, err := s.Curl(s.client, "-H", "authorization: Bearer "+s.Token, domainURL+"/cluster/ports"); !strings.Contains(out, `"[2001:db8::1]:50000"`) {
		t.Errorf("the media address: %v\n%s", err, out)
	}
}

func TestDomainRenewal(t *testing.T) {
	t.Parallel()
	const expiry, failing = "fjord_certificate_expiry_timestamp_seconds", "fjord_certificate_renewal_failing"
	s := newSite(t, acmelab.Options{Validity: 15 * time.Second})
	s.Point(domain, "192.0.2.1")
	p := s.start(t)
	s.WaitReady(s.client, domainURL)
	s.closePorts("80, 443")
	logs(t, p, `\[error\] The certificate for call.example.com .*cannot be renewed`)
	old := s.metric(t, expiry)
	if s.metric(t, failing) != 1 || s.metric(t, "fjord_certificate_renewal_failures_total") == 0 || old == 0 {
		t.Error("the metrics do not show the failed renewal")
	}
	s.server.Host.Nft("delete table inet in\n")
	testkit.Within(t, time.Minute, "the certificate is renewed", func() bool {
		time.Sleep(200 * time.Millisecond)
		return s.metric(t, expiry) > old && s.metric(t, failing) == 0
	})
	time.Sleep(time.Until(time.Unix(int64(old)+1, 0))) // from now on, curl refuses the old one
	s.WaitReady(s.client, domainURL)
}

// Each node has its own name and certificate. One that has none yet gets no rooms.
func TestDomainSecondServer(t *testing.T) {
	t.Parallel()
	s := newSite(t, acmelab.Options{})
	second := s.Server(s.AddHost("192.0.2.2/24"))
	command := s.Follow(s.server, testkit.Doc(t, "docs/operate/https.md", "Set the variables yourself", 3))
	s.server.SaveSettings(t, s.server.Settings(t)+`FJ_SECRET_KEY_BASE=`+rand.Text()+`
FJ_CHECK_ORIGIN="call.example.com n2.example.com"
FJ_ROOM_ROUTING=spanning
FJ_DIST_ENABLED=true
FJ_DIST_MODE=name
FJ_DIST_NODE_NAME=f1@192.0.2.1
FJ_DIST_NODES="f1@192.0.2.1 f2@192.0.2.2"
FJ_DIST_MIN_PORT=9000
FJ_DIST_COOKIE=`+rand.Text()+"\n")
	second.SaveSettings(t, strings.NewReplacer("DOMAIN=call", "DOMAIN=n2", "NAME=f1@192.0.2.1", "NAME=f2@192.0.2.2").Replace(s.server.Settings(t)))
	curl := func(args ...string) string {
		out, _ := s.Curl(s.client, append(args, "-H", "authorization: Bearer "+s.Token)...)
		return out
	}
	s.Point("call.example.com", "192.0.2.1")
	s.server.Type(t, command)
	n2 := second.Type(t, command)
	s.WaitReady(s.client, "https://call.example.com")
	testkit.Within(t, time.Minute, "the nodes connect", func() bool { return strings.Contains(curl("https://call.example.com/cluster"), `"members":2`) })
	for range 3 {
		if out := curl("-X", "POST", "https://call.example.com/room"); !strings.Contains(out, `"fishjam_address":"call.example.com"`) {
			t.Errorf("while n2 has no certificate: %s", out)
		}
	}
	s.Point("n2.example.com", "192.0.2.2")
	s.WaitReady(s.client, "https://n2.example.com")
	var ofSecond []string
	placed := regexp.MustCompile(`"fishjam_address":"n2\.example\.com".*"roomId":"([^"]+)"`)
	testkit.Within(t, time.Minute, "n2 gets a room", func() bool {
		ofSecond = placed.FindStringSubmatch(curl("-X", "POST", "https://call.example.com/room"))
		return ofSecond != nil
	})
	s.Calls(s.client, "https://call.example.com", "192.0.2.")

	// A server that stops hands its rooms to the other.
	n2.Signal(t, os.Interrupt)
	n2.WaitExit(t, time.Minute)
	testkit.Within(t, time.Minute, "n1 has the room of n2", func() bool {
		return strings.Contains(curl("https://call.example.com/room"), `"roomId":"`+ofSecond[1]+`"`)
	})
}
