//go:build e2e

package netns

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/cli/setup"
	"github.com/fjord-media/fjord/internal/testkit"
)

const (
	urlSecret = "SECRET"
	proxyIP   = "192.0.2.1"
)

// proxied is a machine with a reverse proxy, which curl reaches under every name.
type proxied struct {
	testkit.Terminal
	t *testing.T
}

func newProxied(t *testing.T) proxied {
	t.Helper()
	p := proxied{testkit.Terminal{Host: testkit.NewLab(t).AddHost(proxyIP + "/24"), Dir: t.TempDir()}, t}
	for _, name := range []string{"www", "call"} {
		testkit.WriteCertificate(t, filepath.Join(p.Dir, name+".pem"), filepath.Join(p.Dir, name+".key"), 1, name+".example.com")
	}
	return p
}

func (p proxied) write(name, text string) {
	p.t.Helper()
	path := filepath.Join(p.Dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		p.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

// steps are those of fjord init, with the machine's folder in place of /etc/nginx.
func (p proxied) steps() string {
	p.t.Helper()
	machine := setup.Machine{PortTaken: func(port int) bool { return port == 443 }, Nginx: os.DirFS(p.Dir)}
	plan, err := setup.New(setup.Request{Name: "call.example.com"}, map[string]string{}, machine)
	if err != nil {
		p.t.Fatal(err)
	}

	var printed strings.Builder
	setup.Summary{Plan: plan}.Print(&printed)
	return printed.String()
}

func (p proxied) find(pattern, text string) []string {
	p.t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		p.t.Fatalf("%s is not in:\n%s", pattern, text)
	}
	return match
}

func (p proxied) expect(url, want string) {
	p.t.Helper()
	out, err := p.Host.Try("curl", "--silent", "--insecure", "--noproxy", "*", "--max-time", "20", "--connect-to", "::"+proxyIP+":", "--write-out", " %{http_code}", url)
	if err != nil || !strings.HasSuffix(out, want) {
		p.t.Errorf("%.80s: %v: %.200q does not end with %q", url, err, out, want)
	}
}

func (p proxied) expectSecretURLs(origin, want string) {
	p.t.Helper()
	for _, path := range []string{
		"/rtc?access_token=" + urlSecret,
		"/rtc/v1?sdk=js&access_token=" + urlSecret + strings.Repeat("a", 9000),
		"/hls/weekly/signed/" + urlSecret + "/index.m3u8",
	} {
		p.expect(origin+path, want)
	}
}

// sendSecrets requests URLs with secrets while a server has Fjord's port, and while none has.
func (p proxied) sendSecrets(origin, statusWhileDown string) {
	p.t.Helper()
	listener, err := p.Host.Listen("tcp", "127.0.0.1:8080")
	if err != nil {
		p.t.Fatal(err)
	}

	respond := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("Fjord")) })
	upstream := &httptest.Server{Listener: listener, Config: &http.Server{ReadHeaderTimeout: time.Minute, Handler: respond}}
	upstream.Start()
	p.expectSecretURLs(origin, "Fjord 200")

	upstream.Close()
	p.expectSecretURLs(origin, statusWhileDown)
}

// checkLog stops a proxy that logs to its output. It must have logged the other site's URL, and no secret.
func (p proxied) checkLog(proxy *testkit.Process, otherURL string) {
	p.t.Helper()
	proxy.WaitLog(p.t, time.Minute, regexp.QuoteMeta(otherURL))
	proxy.Signal(p.t, syscall.SIGTERM)
	proxy.WaitExit(p.t, time.Minute)

	if strings.Contains(proxy.Log(), urlSecret) {
		p.t.Error("the log has a secret")
	}
}

// debianNginx has the logs and the order of files of Debian's nginx.conf.
const debianNginx = `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http {
	client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
	access_log /dev/stdout;
	include conf.d/*.conf;
	include sites-enabled/*;
}`

func TestPrintedNginxBlock(t *testing.T) {
	t.Parallel()
	program := filepath.Join(testkit.NeedInstalled(t, "tools/nginx"), "usr/sbin/nginx")

	for name, listen := range map[string]string{"all addresses": "443", "one address": proxyIP + ":443"} {
		t.Run(name, func(t *testing.T) {
			p := newProxied(t)
			p.write("nginx.conf", debianNginx)
			p.write("sites-enabled/default", "server { listen 80 default_server; return 200 default; }")
			p.write("sites-enabled/www", "server { listen "+listen+" ssl; server_name www.example.com; ssl_certificate www.pem; ssl_certificate_key www.key; return 200 www; }")
			nginx := program + " -e stderr -p " + p.Dir + " -c nginx.conf"

			printed := p.find(`(?ms)save this as /etc/nginx/(\S+):\n\n(    server \{.*?^    \})`, p.steps())
			p.write(printed[1], printed[2])
			p.Run(t, nginx+" -t")

			p.write(printed[1], strings.Replace(printed[2], "location /", "ssl_certificate call.pem; ssl_certificate_key call.key; location /", 1))
			proxy := p.Serve(t, nginx, proxyIP+":443")
			p.sendSecrets("https://call.example.com", "502")
			p.expect("http://call.example.com/rtc?access_token="+urlSecret, "301")

			p.expect("http://"+proxyIP, "default 200")
			p.expect("https://"+proxyIP, "www 200")
			p.expect("https://unlisted.example.com", "www 200")
			p.expect("https://www.example.com/page?a=b", "www 200")
			p.checkLog(proxy, "/page?a=b")
		})
	}
}

// The other site is down too, and its error keeps the URL.
func TestPrintedCaddyBlock(t *testing.T) {
	t.Parallel()
	program := filepath.Join(testkit.NeedInstalled(t, "tools/caddy"), "usr/bin/caddy")
	p := newProxied(t)

	printed := p.find(`(?ms)^    \{$.*reverse_proxy.*?^    \}`, p.steps())[0]
	printed = strings.Replace(printed, "reverse_proxy", "tls call.pem call.key\nreverse_proxy", 1)
	p.write("Caddyfile", printed+"\nwww.example.com {\ntls www.pem www.key\nreverse_proxy 127.0.0.1:8081\n}\n")
	proxy := p.Serve(t, program+" run", proxyIP+":443")
	proxy.WaitLog(t, time.Minute, "serving initial configuration")

	p.sendSecrets("https://call.example.com", "502")
	p.expect("http://call.example.com/rtc?access_token="+urlSecret, "308")

	p.expect("https://www.example.com/page?a=b", "502")
	p.checkLog(proxy, "/page?a=b")
}

// debianHAProxy has the logging of Debian's haproxy.cfg, to which the manual's sections are appended, and another site.
const debianHAProxy = `global
  log stdout format raw local0
defaults
  log global
  mode http
  option httplog
  timeout connect 5s
  timeout client 50s
  timeout server 50s
listen www
  bind :8000
  http-request return status 200
`

func TestDocumentedHAProxyLogsNoSecret(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "haproxy")

	// With its checks, HAProxy would not send requests to a node that has only just started.
	balancer, _, _ := strings.Cut(testkit.Block(t, "docs/cluster/one-name.md", "Add a load balancer", "text"), "  default-server ")
	balancer = strings.Replace(balancer, "bind :8080", "bind :8001", 1) + "  server n1 127.0.0.1:8080\n"

	p := newProxied(t)
	p.write("haproxy.cfg", debianHAProxy+balancer)
	proxy := p.Serve(t, "haproxy -db -n 100 -f haproxy.cfg", proxyIP+":8001")
	p.sendSecrets("http://call.example.com:8001", "503")

	p.expect("http://www.example.com:8000/page?a=b", "200")
	p.checkLog(proxy, "/page?a=b")
}
