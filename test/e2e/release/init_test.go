//go:build e2e

package release

import (
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.TrimSpace(lines[len(lines)-1])
}

// initialize types a fjord init, adds the lab's CA to the settings, and types the printed command.
func (s *site) initialize(m *machine, command string) {
	s.t.Helper()
	printed := m.run(command)
	m.set(m.labOnly...)
	s.Token = m.settings().Setting(s.t, "FJ_SERVER_API_TOKEN")
	m.run(lastLine(printed))
}

// Each attempt begins with the service that the previous one has left running.
func TestSecondInit(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	m := s.addMachine("192.0.2.1")
	installCurrent(t, m)
	s.serve(m)

	t.Log("the service runs in development mode")
	m.run("systemctl start fjord")
	printed := m.run("fjord init 192.0.2.1")
	m.fails("fjord check", "If you have changed them, run `systemctl restart fjord`.")
	m.run(lastLine(printed), "systemctl is-enabled fjord", "curl --fail --silent --insecure https://192.0.2.1/readyz")

	t.Log("a name replaces the address")
	m.fails("fjord init "+domain, "Edit that line to use "+domain+". For a certificate that browsers trust, delete FJ_HTTPS=self-signed.")
	m.run("sed -i 's/^FJ_DOMAIN=.*/FJ_DOMAIN=" + domain + "/' " + settingsPath)
	m.prints("fjord init "+domain, "delete FJ_HTTPS=self-signed.")
	m.unset("FJ_HTTPS")
	s.initialize(m, "fjord init "+domain)
	m.waitReady()

	t.Log("the operator starts over, while Fjord has port 443")
	m.run("rm " + settingsPath)
	m.fails("fjord init --env-file=second.env "+domain, "another Fjord server has port 443")
	s.initialize(m, "fjord init "+domain)
	m.prints("stat -c '%a %U %G' "+settingsPath, "640 root fjord")
	s.WaitReady(s.clients, serverURL)

	// The test's system has no ffmpeg, and cannot raise the kernel's limits.
	log := m.run("journalctl -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show --value -p InvocationID fjord) | grep -v -e rmem_max -e ffmpeg")
	if strings.Contains(log, "[warning]") || !strings.Contains(log, "[info]") {
		t.Errorf("a start with the recommended settings logs a warning:\n%s", log)
	}
	s.Calls(s.clients, serverURL, "192.0.2.1:50000")

	t.Log("systemd ignores a line")
	m.run("sed -i 's/^FJ_SERVER_API_TOKEN/export &/' " + settingsPath)
	m.prints("cd /etc/fjord && fjord init --env-file=fjord.env 2>&1", "systemd ignores FJ_SERVER_API_TOKEN")
	m.fails(restartService, startFailed)
}

// certbot has the lab's CA, and the answers that an operator would type.
const certbotSettings = `server = https://ca.example.com/dir
agree-tos = true
register-unsafely-without-email = true
non-interactive = true`

// nginx serves another site with a certificate from certbot, and keeps doing so after each printed step.
func TestInitBehindNginxWithCertbot(t *testing.T) {
	t.Parallel()
	const otherSite = "www.example.com"
	s := newSite(t)
	m := s.addMachine("192.0.2.1", "nginx", "python3-certbot-nginx")
	s.serve(m)
	s.Point(otherSite, m.address())
	m.write("/etc/letsencrypt/cli.ini", certbotSettings)
	m.write("/etc/nginx/sites-enabled/www", "server { listen 80; server_name "+otherSite+"; location / { return 200 'the other site'; } }")
	const trustCA = "REQUESTS_CA_BUNDLE=/etc/test-ca.pem "
	m.run("systemctl restart nginx", trustCA+"certbot --nginx -d "+otherSite+" 2>&1")
	otherSiteSurvives := func() {
		t.Helper()
		m.run("systemctl reset-failed nginx", "systemctl restart nginx")
		out, err := s.Curl(s.clients, "https://"+otherSite)
		if err != nil || out != "the other site" {
			t.Fatalf("%s: %v: %s", otherSite, err, out)
		}
	}

	installCurrent(t, m)
	printed := m.run(testkit.Doc(t, "README.md", "Run it on a server", 3)[0])
	s.Token = m.settings().Setting(t, "FJ_SERVER_API_TOKEN")
	steps := regexp.MustCompile(`(?ms)save this as (\S+):\n\n(    server \{.*?^    \}).*?^    (certbot .*?)$`).FindStringSubmatch(printed)
	if steps == nil {
		t.Fatalf("it prints no block, or no certbot after it:\n%s", printed)
	}
	m.write(steps[1], steps[2])
	otherSiteSurvives()
	m.run(trustCA+steps[3]+" 2>&1", lastLine(printed))

	s.WaitReady(s.clients, serverURL)
	out := s.Client(s.clients, "FJ_SERVER_API_TOKEN="+s.Token).Run(t, "fjord check --media="+serverURL)
	if !strings.Contains(out, "ok      media over UDP") {
		t.Errorf("the test call:\n%s", out)
	}
	out, err := s.Curl(s.clients, "--fail", "--location", "--output", "/dev/null", "--write-out", "%{url_effective}", "http://"+domain+"/readyz")
	if err != nil || out != serverURL+"/readyz" {
		t.Errorf("port 80 does not redirect to Fjord: %v: %s", err, out)
	}
	otherSiteSurvives()

	t.Log("the other site stays the default")
	out, err = s.Curl(s.clients, "--insecure", "https://"+m.address())
	if err != nil || out != "the other site" {
		t.Errorf("the bare address: %v: %s", err, out)
	}

	t.Log("long URLs pass, and no token is logged")
	sendToken := func(url, status string) {
		t.Helper()
		out, err := s.Curl(s.clients, "--output", "/dev/null", "--write-out", "%{http_code}", url)
		if err != nil || out != status {
			t.Errorf("%.60s: %v: %s, want %s", url, err, out, status)
		}
	}
	const withToken = domain + "/readyz?access_token=SECRET"
	sendToken("http://"+withToken, "301")
	sendToken("https://"+withToken+strings.Repeat("a", 9000), "200")
	m.run("systemctl stop fjord")
	sendToken("https://"+withToken, "502")
	m.run("systemctl start fjord", "grep -q GET /var/log/nginx/access.log", "! grep -r SECRET /var/log/nginx")

	t.Log("a new file keeps the ports that the service has, because nginx's block names one")
	const ports = "grep -e _PORT= -e _HTTPS= " + settingsPath
	before := m.run(ports)
	m.run("rm "+settingsPath, "fjord init "+domain)
	m.prints(ports, before)
}

func TestDataOnASecondDisk(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	m := s.addMachine("192.0.2.1")
	installCurrent(t, m)
	s.serve(m)
	s.initialize(m, "fjord init "+domain)
	m.waitReady()
	s.request(m, http.MethodPost, "/room", `{"roomId":"weekly","persistent":true}`, nil)
	works := func() {
		t.Helper()
		m.waitReady()
		m.await("fjord check --strict")
		s.request(m, http.MethodGet, "/room/weekly", "", nil)
	}

	m.run("mkdir /mnt/data", "mount -t tmpfs -o size=20G,mode=755 tmpfs /mnt/data")
	m.run(testkit.Doc(t, "docs/start/install.md", "Move the data to another disk", 4)...)
	works()
	s.record(m, s.issueEncoder(m, "recorded"))
	m.run("find /mnt/data -name '*.webm' | grep .")
	if s.Issued() != 1 {
		t.Errorf("the CA has issued %d certificates", s.Issued())
	}

	t.Log("a symbolic link instead of the setting")
	m.unset("FJ_RESOURCES_BASE_PATH")
	m.run("ln -s /mnt/data/fishjam_resources /var/lib/fjord/", restartService)
	works()

	for _, hidden := range []struct{ folder, remedy string }{{"/home/data", "ProtectHome=no"}, {"/usr/local/data", "ReadWritePaths=/usr/local/data"}} {
		t.Log("the sandbox keeps the service from " + hidden.folder)
		m.set("FJ_RESOURCES_BASE_PATH=" + hidden.folder)
		m.run("install -d -o fjord " + hidden.folder)
		m.fails(restartService, startFailed)
		m.await("journalctl -u fjord -o cat | grep 'add " + hidden.remedy + " below'")
		m.override(hidden.remedy)
		m.run(restartService)
		m.waitReady()
		m.await("fjord check --strict")
	}
}

// issueEncoder creates a room with an invitation and a stream key.
func (s *site) issueEncoder(m *machine, room string) links {
	s.t.Helper()
	var created struct {
		URL, StreamKey string
		Peer           struct{ ID string }
	}
	path := "/room/" + room
	s.request(m, http.MethodPost, "/room", `{"roomId":"`+room+`"}`, nil)
	s.request(m, http.MethodPost, path+"/invitation", "{}", &created)
	_, invitation, _ := strings.Cut(created.URL, "#")

	s.request(m, http.MethodPost, path+"/peer", `{"type":"webrtc"}`, &created)
	s.request(m, http.MethodPost, path+"/peer/"+created.Peer.ID+"/stream_key", "{}", &created)
	return links{room: room, invitation: invitation, encoder: created.Peer.ID, streamKey: created.StreamKey}
}

// Each way to install says when the service will run another one's program.
func TestPackageAfterMakeInstall(t *testing.T) {
	t.Parallel()
	const program = "readlink /proc/$(systemctl show --value -p MainPID fjord)/exe"
	m := newSite(t).addMachine("192.0.2.1")
	command(t, testkit.Root(t), "sh", "-ec", `mkdir -p "$0/bin"; cp --parents -r scripts/install.sh release/systemd "$0"; cp "$1" "$0/bin/fjord"`,
		filepath.Join(m.root, "clone"), testkit.Binary(t))
	start := lastLine(m.run("/clone/scripts/install.sh"))
	m.run("fjord init 192.0.2.1", start, "fjord check")

	m.download(debianPackage(t, testkit.Root(t), testkit.Binary(t), "1"))
	printed := m.prints("dpkg -i fjord_*.deb 2>&1", "warning: an installation in /usr/local takes precedence")
	m.run(lastLine(printed), "fjord check", "systemctl is-enabled fjord")
	m.prints(program, "/usr/bin/fjord")
	m.prints("PREFIX=/opt/fjord /clone/scripts/install.sh 2>&1", "warning: the service uses /usr/lib/systemd/system/fjord.service")

	m.run("dpkg -r fjord 2>&1")
	m.prints("dpkg -i fjord_*.deb", "will not start at boot. To change both: "+start)
}
