//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
)

// installation has servers whose only settings are those of fjord init, and an application at
// https://app.example.com. Without systemd, each server's file is in its terminal's folder.
type installation struct {
	*acmelab.Lab
	t       *testing.T
	url     string
	servers []*namedServer
	client  *testkit.Host
	command string // that starts a server
}

func newInstallation(t *testing.T, url string, servers int) *installation {
	t.Helper()
	overlap(t, heavy)
	provokes(t, sessionLost, mediaFailed) // by the restart
	in := &installation{Lab: acmelab.New(t, acmelab.Options{}), t: t, url: url}
	var addresses []string
	for i := range servers {
		host := addRouted(in.Lab, fmt.Sprintf("192.0.2.%d/24", i+1))
		in.servers, addresses = append(in.servers, &namedServer{Terminal: in.Server(host)}), append(addresses, host.Addr())
	}
	in.Point(clusterName, addresses...)
	in.client = addRouted(in.Lab, "192.0.2.10/24")
	in.Point("app.example.com", in.client.Addr())
	listener, err := in.client.Listen("tcp", ":443")
	if err != nil {
		t.Fatal(err)
	}
	app := &httptest.Server{Listener: listener, Config: &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`<!doctype html><link rel="icon" href="data:,"><body>`))
	})}}
	app.StartTLS()
	t.Cleanup(app.Close)
	return in
}

// initialize types a command at the first server, and notes the one that it prints last.
func (in *installation) initialize(command string) (printed string) {
	in.t.Helper()
	first := in.servers[0]
	printed = first.Run(in.t, strings.Replace(command, "fjord init", "fjord init --env-file=fjord.env", 1))
	lines := strings.Split(strings.TrimSpace(printed), "\n")
	in.command, in.Token = strings.TrimSpace(lines[len(lines)-1]), first.Setting(in.t, "FJ_SERVER_API_TOKEN")
	return printed
}

func (in *installation) fjord(s *namedServer, arguments string) string {
	in.t.Helper()
	return s.Run(in.t, "fjord --env-file fjord.env "+arguments)
}

func (in *installation) start(servers ...*namedServer) {
	for _, s := range servers {
		s.process = s.Type(in.t, in.command)
	}
	for _, s := range servers {
		testkit.Within(in.t, time.Minute, s.Host.Addr()+" passes its check", paced(func() bool {
			check := s.Type(in.t, fmt.Sprintf("fjord --env-file fjord.env check --expect=%d", len(in.servers)))
			return check.WaitExit(in.t, time.Minute) == 0
		}))
	}
}

// callSurvives has the application's page join with join tokens, records the call, and restarts each server during it.
func (in *installation) callSurvives() {
	t, first := in.t, in.servers[0]
	t.Helper()
	b := startBridgeUnder(t, "chromium", "dashboard.mjs", in.client, in.client.Under())
	t.Cleanup(b.close)
	page := &caller{visitor: &visitor{b.openURL(t, "https://app.example.com", 800, 600), "the application"}}
	token := func(name string) string { return strings.TrimSpace(in.fjord(first, "token --create weekly "+name)) }
	page.run(poolTools)
	page.run(fmt.Sprintf(`const sdk = await import(%q + "/client.js"), ana = await sdk.join(%[1]q, %q);
		ana.microphone.use(voice(0.3));
		globalThis.call = await sdk.join(%[1]q, %[3]q)`, in.url, token("ana"), token("ben")))
	hears := func() {
		t.Helper()
		page.until("hears Ana", `(async () => {
			const before = await packetsOf("inbound-rtp", "audio");
			await new Promise((resolve) => setTimeout(resolve, 1000));
			return await packetsOf("inbound-rtp", "audio") > before + 25;
		})().catch(() => false)`)
	}
	hears()
	var component struct{ Data struct{ ID string } }
	in.decode(in.fjord(first, `api POST /room/weekly/component '{"type":"recording","options":{"format":"mp4"}}'`), &component)
	hears()
	for _, s := range in.servers {
		s.process.Signal(t, syscall.SIGTERM)
		s.process.WaitExit(t, time.Minute)
		in.start(s)
		hears()
	}
	in.fjord(first, "api DELETE /room/weekly/component/"+component.Data.ID)
	in.recordingHasAudio()

	if link := in.fjord(first, "api POST /room/weekly/invitation {}"); !strings.Contains(link, in.url+"/call#") {
		t.Errorf("the invitation: %s", link)
	}
}

func (in *installation) decode(text string, into any) {
	in.t.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		in.t.Fatalf("%v: %s", err, text)
	}
}

func (in *installation) recordingHasAudio() {
	t, first, path := in.t, in.servers[0], ""
	t.Helper()
	testkit.Within(t, time.Minute, "the recording is finished", paced(func() bool {
		var list struct {
			Data struct {
				Recordings []struct {
					State, Path string
					Files       []struct{ Name string }
				}
			}
		}
		in.decode(in.fjord(first, "api GET /local-recording?roomId=weekly"), &list)
		for _, r := range list.Data.Recordings {
			for _, file := range r.Files {
				if r.State == "finished" && file.Name != "report.json" {
					path = r.Path + "/" + file.Name
				}
			}
		}
		return path != ""
	}))
	in.fjord(first, "api GET '"+path+"' >recorded")
	if out := first.Run(t, "ffmpeg -nostdin -i recorded -af volumedetect -f null -"); !regexp.MustCompile(`max_volume: -1?\d\.\d dB`).MatchString(out) {
		t.Errorf("the recording lacks the voice:\n%s", out)
	}
}

func readmeInit(t *testing.T) string { return testkit.Doc(t, "README.md", "Run it on a server", 3)[0] }

func TestInitWithAPublicName(t *testing.T) {
	in := newInstallation(t, "https://"+clusterName, 1)
	if printed := in.initialize(readmeInit(t)); !strings.Contains(printed, "FJ_SERVER_API_TOKEN="+in.Token) {
		t.Errorf("it does not print the token:\n%s", printed)
	}
	in.start(in.servers...)
	in.WaitReady(in.client, in.url)
	post := testkit.Doc(t, "README.md", "Run it on a server", 3)[2]
	if out := in.Client(in.client, "FJ_SERVER_API_TOKEN="+in.Token).Run(t, post); !strings.Contains(out, `"fishjam_address":"call.example.com"`) {
		t.Errorf("%s: %s", post, out)
	}
	in.callSurvives()
}

func TestInitWithThreeServers(t *testing.T) {
	in := newInstallation(t, "https://"+clusterName, 3)
	in.initialize(readmeInit(t))
	in.initialize(testkit.Doc(t, "README.md", "Add more servers", 2)[0])
	for _, s := range in.servers[1:] {
		s.SaveSettings(t, in.servers[0].Settings(t))
	}
	in.start(in.servers...)
	in.WaitReady(in.client, in.url)
	in.callSurvives()
}

func TestInitWithAnAddress(t *testing.T) {
	in := newInstallation(t, "https://192.0.2.1", 1)
	in.initialize("fjord init --app=app.example.com 192.0.2.1")
	in.start(in.servers...)
	certificate := filepath.Join(t.TempDir(), "first.pem")
	in.Client(in.client).Run(t, "openssl s_client -connect 192.0.2.1:443 </dev/null 2>&1 | openssl x509 -out "+certificate)
	in.callSurvives()
	// A browser's exception holds only for the certificate that its user has accepted.
	in.Client(in.client).Run(t, "curl --fail --silent --show-error --noproxy '*' --cacert "+certificate+" "+in.url+"/readyz")
}

// nginx has port 443 before fjord init runs. It then gets the printed block with the operator's own certificate, and
// later the same without proxy_http_version, so that it speaks HTTP/1.0.
func TestInitBehindNginx(t *testing.T) {
	in := newInstallation(t, "https://"+clusterName, 1)
	server, program := in.servers[0], filepath.Join(testkit.NeedInstalled(t, "tools/nginx"), "usr/sbin/nginx")
	testkit.WriteCertificate(t, filepath.Join(server.Dir, "fullchain.pem"), filepath.Join(server.Dir, "privkey.pem"), 1, clusterName)
	var nginx *testkit.Process
	serve := func(block string) {
		if nginx != nil {
			nginx.Signal(t, syscall.SIGTERM)
			nginx.WaitExit(t, time.Minute)
		}
		settings := "daemon off; master_process off; pid nginx.pid; events {} http { access_log off;\n"
		for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
			settings += kind + "_temp_path " + kind + ";\n"
		}
		settings += block + "}"
		if err := os.WriteFile(filepath.Join(server.Dir, "nginx.conf"), []byte(settings), 0o600); err != nil {
			t.Fatal(err)
		}
		nginx = server.Serve(t, program+" -e stderr -p "+server.Dir+" -c nginx.conf", "127.0.0.1:443")
	}
	serve("server { listen 443; }")
	printed := in.initialize(readmeInit(t))
	block := regexp.MustCompile(`(?ms)^    server \{.*?^    \}`).FindString(printed)
	if !strings.Contains(block, "proxy_http_version 1.1;") || !strings.Contains(printed, "replace `80` with `443 ssl`") {
		t.Fatalf("the printed steps: %s", printed)
	}
	block = strings.NewReplacer(" 80;", " 443 ssl;", ":80;", ":443 ssl;", "location /", "ssl_certificate fullchain.pem; ssl_certificate_key privkey.pem; location /").Replace(block)
	serve(block)
	in.start(server)
	in.callSurvives()

	// The backend bypasses the proxy, and sends no header that names the scheme.
	link, err := in.Curl(server.Host, "--oauth2-bearer", in.Token, "--json", "{}", "http://127.0.0.1:8080/room/weekly/invitation")
	if err != nil || !strings.Contains(link, in.url+"/call#") {
		t.Errorf("the invitation: %v: %s", err, link)
	}
	serve(strings.Replace(block, "proxy_http_version 1.1;", "", 1))
	for _, path := range []string{"/socket/peer/websocket", "/socket/server/websocket", "/socket/agent/websocket"} {
		// curl waits for the end of the connection, so it fails after it has printed the response.
		out, _ := in.Curl(in.client, "--insecure", "--http1.1", "--include", "--max-time", "2", "-H", "Connection: upgrade", "-H", "Upgrade: websocket",
			"-H", "Sec-WebSocket-Version: 13", "-H", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==", in.url+path)
		if !strings.Contains(out, "101 Switching Protocols") {
			t.Errorf("%s over HTTP/1.0: %s", path, out)
		}
	}
}
