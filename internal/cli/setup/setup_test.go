package setup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/cli/envfile"
	"github.com/fjord-media/fjord/internal/config"
)

func machine(taken ...int) Machine {
	return Machine{PortTaken: func(port int) bool { return slices.Contains(taken, port) }, LowPorts: true, ReadFile: os.ReadFile}
}

// initialize runs the command's steps on a file, and returns its text afterwards.
func initialize(t *testing.T, path string, r Request, m Machine) (Plan, string, error) {
	t.Helper()
	file, err := ReadFile(path)
	var plan Plan
	if err == nil {
		plan, err = New(r, variablesOf(t, file.data), m)
	}
	if err == nil {
		err = file.Add(plan.Text)
	}
	text, _ := os.ReadFile(path)
	return plan, string(text), err
}

func variablesOf(t *testing.T, data []byte) map[string]string {
	t.Helper()
	parsed, err := envfile.Parse(data)
	if err != nil {
		t.Fatal(err)
	}

	env := map[string]string{}
	for _, v := range parsed.Variables {
		env[v.Name] = v.Value
	}
	return env
}

func fileWith(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "fjord.env")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestNewFile(t *testing.T) {
	template, err := os.ReadFile("../../../release/systemd/fjord.env")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{filepath.Join(t.TempDir(), "new.env"), fileWith(t, string(template))} {
		plan, text, err := initialize(t, path, Request{Name: " HTTPS://Call.Example.com/ ", Apps: []string{"https://App.example.com/rooms?a=1"}}, machine())
		if err != nil {
			t.Fatal(err)
		}
		c := plan.Config
		if c.Host != "call.example.com" || !c.ACME.Used() || c.CheckOrigin.String() != "https://app.example.com" || !c.RestartInPlace || !c.RequireSignedURLs ||
			c.WebRTC.MaxPlayoutDelay == 0 || c.WebhookSecret == "" || len(c.JoinKey) != 64 || c.JoinKey == c.ServerAPIToken || !slices.Contains(c.ComponentsUsed, "recording") {
			t.Errorf("the settings:\n%s", text)
		}
		if text != Header+plan.Text || strings.Count(text, "\n") > 40 {
			t.Errorf("the file keeps the template, or is long:\n%s", text)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("the mode: %v, %v", info, err)
		}
		if again, _, err := initialize(t, path, Request{Name: "call.example.com", Apps: []string{"https://app.example.com"}}, machine(443)); err != nil || again.Text != "" {
			t.Errorf("a second run adds %q: %v", again.Text, err)
		}
	}
}

func TestChoiceOfHTTPS(t *testing.T) {
	unprivileged := machine()
	unprivileged.LowPorts = false
	for _, c := range []struct {
		r          Request
		m          Machine
		mode, host string
		prints     string
	}{
		{Request{Name: "a.example"}, machine(80), "", "a.example", "Open TCP ports 443 and 80 and UDP port 50000"},
		{Request{Name: "a.example"}, machine(443, 8080), config.HTTPSProxy, "a.example", "proxy_pass http://127.0.0.1:8081;"},
		{Request{Name: "a.example", HTTPS: "Proxy"}, machine(), config.HTTPSProxy, "a.example", "reverse_proxy 127.0.0.1:8080"},
		{Request{Name: "http://192.0.2.1/"}, machine(), config.HTTPSSelfSigned, "192.0.2.1", "open https://192.0.2.1 once"},
		{Request{Name: "2001:db8::1"}, machine(443), config.HTTPSSelfSigned, "[2001:db8::1]:8443", "Open TCP ports 8443 and 3478"},
		{Request{Name: "192.0.2.1"}, unprivileged, config.HTTPSSelfSigned, "192.0.2.1:8443", "https://192.0.2.1:8443/dashboard"},
		{Request{Name: "192.0.2.1"}, machine(), config.HTTPSSelfSigned, "192.0.2.1", "again with --https=acme"},
		{Request{Name: "192.0.2.1", HTTPS: "acme"}, machine(), config.HTTPSACME, "192.0.2.1", "obtains a certificate for 192.0.2.1"},
		{Request{Name: "[2001:DB8::1]", HTTPS: "acme"}, machine(), config.HTTPSACME, "[2001:db8::1]", "Open TCP ports 443 and 80"},
		{Request{Name: "studio.local"}, machine(), config.HTTPSSelfSigned, "studio.local", "accept the self-signed certificate"},
		{Request{Name: "a.example", HTTPS: "acme"}, machine(443), "", "a.example", "Another program has port 443"},
		{Request{Name: "a.example"}, unprivileged, "", "a.example", "Port 443 needs root"},
		{Request{Name: "a.example", Servers: "192.0.2.1, 192.0.2.2"}, machine(), "", "a.example", "Between the servers, open TCP ports 443, 4369 and 9000 and UDP port 50000."},
		{Request{Name: "a.example", Servers: "192.0.2.1,192.0.2.2"}, machine(), "", "a.example", "give a.example an address record for each, or point it at your load balancer.\n\nFirst run"},
		{Request{Name: "a.example", Servers: "192.0.2.1,192.0.2.2"}, machine(443), config.HTTPSProxy, "a.example", "its own reverse proxy"},
	} {
		plan, err := New(c.r, map[string]string{}, c.m)
		if err != nil {
			t.Errorf("%+v: %v", c.r, err)
			continue
		}
		var out strings.Builder
		Summary{Plan: plan}.Print(&out)
		if plan.Config.HTTPS != c.mode || plan.Config.Host != c.host || !strings.Contains(out.String(), c.prints) || !strings.Contains(out.String(), string(plan.Config.ServerAPIToken)) {
			t.Errorf("%+v:\n%s\n%s", c.r, plan.Text, &out)
		}
	}
}

func TestPastedQuotes(t *testing.T) {
	for _, quotes := range []string{"“%s”", "‘%s’", "„%s“", "«%s»", `"%s"`, "<%s>", "`%s`"} {
		quote := func(text string) string { return fmt.Sprintf(quotes, text) }
		r := Request{Name: quote("a.example"), HTTPS: quote("proxy"), Apps: []string{quote("b.example")}, Servers: quote("192.0.2.1,192.0.2.2")}
		plan, err := New(r, map[string]string{}, machine())
		for _, line := range []string{"FJ_DOMAIN=a.example", "FJ_HTTPS=proxy", "FJ_CHECK_ORIGIN=b.example", "FJ_CLUSTER_SERVERS=192.0.2.1,192.0.2.2"} {
			if !strings.Contains(plan.Text, "\n"+line+"\n") {
				t.Errorf("%+v gives no %s: %v", r, line, err)
			}
		}
	}
}

func TestStepsForHTTPS(t *testing.T) {
	const (
		inUse   = "FJ_DOMAIN=a.example\nFJ_SERVER_API_TOKEN=9f2c41d07be3a856\n"
		proxied = inUse + "FJ_HTTPS=proxy\n"
	)
	withoutIPv6 := machine(443)
	withoutIPv6.NoIPv6 = true

	for name, c := range map[string]struct {
		file          string
		r             Request
		m             Machine
		prints, omits string
	}{
		"certbot needs port 80":    {"", Request{Name: "a.example"}, machine(443), "Open TCP ports 443, 80 and 3478", "letsencrypt/live"},
		"no IPv6":                  {"", Request{Name: "a.example"}, withoutIPv6, "listen 80;", "[::]"},
		"no CA for an address":     {"", Request{Name: "192.0.2.1", HTTPS: "proxy"}, machine(443), "ssl_certificate_key", "certbot"},
		"no CA for a private one":  {"", Request{Name: "192.168.1.20"}, machine(), "accept the self-signed", "--https=acme"},
		"the proxy runs":           {proxied, Request{}, machine(443), "Open TCP port 443 ", "nginx"},
		"the proxy is missing":     {proxied, Request{}, machine(), "certbot --nginx --no-redirect -d a.example", "Another program"},
		"the proxy is elsewhere":   {proxied + "FJ_IP=192.0.2.1\n", Request{}, machine(), "Open TCP", "nginx"},
		"the steps again":          {proxied, Request{HTTPS: "proxy"}, machine(443), "certbot --nginx --no-redirect -d a.example", "Another program"},
		"self-signed for a name":   {inUse + "FJ_HTTPS=self-signed\n", Request{}, machine(), "delete FJ_HTTPS=self-signed.", "proxy"},
		"self-signed beside nginx": {inUse + "FJ_HTTPS=self-signed\n", Request{}, machine(443), "to FJ_HTTPS=proxy", "delete"},
		"self-signed by choice":    {inUse + "FJ_HTTPS=self-signed\n", Request{HTTPS: "self-signed"}, machine(), "Open TCP", "Browsers warn"},
	} {
		plan, err := New(c.r, variablesOf(t, []byte(c.file)), c.m)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		var out strings.Builder
		Summary{Plan: plan}.Print(&out)
		if !strings.Contains(out.String(), c.prints) || strings.Contains(out.String(), c.omits) {
			t.Errorf("%s:\n%s", name, &out)
		}
	}
}

// A backend may depend on a file with a token, so that gets only what the flags ask for.
func TestFileInUse(t *testing.T) {
	const before = "# mine\r\nFJ_DOMAIN=Call.example.com\r\nJF_SERVER_API_TOKEN=9f2c41d07be3a856\r\nFJ_WEBHOOK_FORMAT=protobuf"
	plan, text, err := initialize(t, fileWith(t, before), Request{Servers: "192.0.2.1,192.0.2.2"}, machine(443))
	added, kept := strings.CutPrefix(text, before+"\n")
	if err != nil || !kept || strings.Count(added, "=") != 2 || plan.Config.Dist.Secret == "" || !plan.Config.ACME.Addresses {
		t.Errorf("%v:\n%s", err, text)
	}
	plan, text, err = initialize(t, fileWith(t, "FJ_COMPONENTS_USED=rtsp\n"), Request{Name: "a.example"}, machine())
	if err != nil || !slices.Equal(plan.Config.ComponentsUsed, []string{"rtsp"}) || strings.Count(text, "FJ_COMPONENTS_USED") != 1 {
		t.Errorf("%v:\n%s", err, text)
	}
}

func TestLastValueIsKeptWhateverEndsTheFile(t *testing.T) {
	for _, end := range []string{"", "\n", "\r", `\`, "\\\n"} {
		before := "FJ_DOMAIN=call.example.com\nFJ_ACME_EMAIL=ops@example.com" + end
		_, text, err := initialize(t, fileWith(t, before), Request{}, machine())
		if got := variablesOf(t, []byte(text))["FJ_ACME_EMAIL"]; err != nil || got != "ops@example.com" {
			t.Errorf("after %q, the value is %q: %v", end, got, err)
		}
	}
}

func TestRefusalsLeaveTheFile(t *testing.T) {
	const inUse = "FJ_DOMAIN=a.example\nFJ_SERVER_API_TOKEN=9f2c41d07be3a856\n"
	for _, c := range []struct {
		file string
		r    Request
		want string
	}{
		{"", Request{}, "DNS name or IP address is missing"},
		{"", Request{Name: "localhost"}, "not a fully qualified"},
		{"", Request{Name: "127.0.0.1"}, "not an address at which clients reach"},
		{"", Request{Name: "a.example/calls"}, "has a path"},
		{"", Request{Name: "*.example.com"}, "wildcard"},
		{"", Request{Name: "a.example\nFJ_IP=1"}, "Give the server's DNS name"},
		{"", Request{Name: "a.example", HTTPS: "yes"}, "--https: Expected acme"},
		{"", Request{Name: "192.168.1.20", HTTPS: "acme"}, "is a private address, and CAs certify only public ones"},
		{"", Request{Name: "192.0.2.1", HTTPS: "acme", Servers: "192.0.2.1,192.0.2.2"}, "a cluster needs a DNS name"},
		{"", Request{Name: "192.0.2.1", Servers: "192.0.2.1,192.0.2.2"}, "a cluster needs a DNS name"},
		{"", Request{Name: "a.example", HTTPS: "self-signed", Servers: "192.0.2.1,192.0.2.2"}, "cannot use FJ_HTTPS=self-signed"},
		{"", Request{Name: "a.example", Servers: "192.0.2.1:9000"}, "--servers: "},
		{"", Request{Name: "a.example", Apps: []string{"ftp://a.example"}}, "--app: "},
		{inUse, Request{Name: "b.example"}, "already has FJ_DOMAIN=a.example"},
		{inUse, Request{Name: "192.0.2.1"}, "to use 192.0.2.1, and set FJ_HTTPS=self-signed, or FJ_HTTPS=acme"},
		{inUse, Request{Name: "10.0.0.1"}, "and set FJ_HTTPS=self-signed, because no public CA certifies it"},
		{inUse + "FJ_HTTPS=proxy\n", Request{Name: "b.example"}, "give your reverse proxy that name"},
		{inUse + "FJ_HTTPS=self-signed\nFJ_PORT=8443\n", Request{Name: "b.example"}, "delete FJ_HTTPS=self-signed and FJ_PORT=8443."},
		{inUse, Request{HTTPS: "proxy"}, "Add the line FJ_HTTPS=proxy"},
		{inUse + "FJ_CHECK_ORIGIN=b.example\n", Request{Apps: []string{"c.example"}}, "already has FJ_CHECK_ORIGIN"},
		{inUse + "FJ_CHECK_ORIGIN=https://b.example\n", Request{Apps: []string{"https://c.example"}}, "to use https://b.example,https://c.example"},
		{inUse + "FJ_CLUSTER_SERVERS=192.0.2.1\n", Request{Servers: "192.0.2.2"}, "already has FJ_CLUSTER_SERVERS"},
		{inUse + "FJ_PORT=x\n", Request{Apps: []string{"c.example"}}, "FJ_PORT"},
		{"FJ_SERVER_API_TOKEN=9f2c41d07be3a856\n", Request{Name: "a.example"}, "a server without FJ_DOMAIN"},
		{"\xff\xfeA\x00=\x001\x00", Request{Name: "a.example"}, "not UTF-8"},
	} {
		_, text, err := initialize(t, fileWith(t, c.file), c.r, machine())
		if err == nil || !strings.Contains(err.Error(), c.want) || text != c.file {
			t.Errorf("%+v: %v, want %q; the file has %q", c.r, err, c.want, text)
		}
	}
}

// fullDisk is a file that holds at most 100 bytes.
type fullDisk struct{ text string }

func (d *fullDisk) Sync() error { return nil }

func (d *fullDisk) Truncate(size int64) error {
	d.text = d.text[:size]
	return nil
}

func (d *fullDisk) WriteString(text string) (int, error) {
	n := min(len(text), 100-len(d.text))
	d.text += text[:n]
	if n < len(text) {
		return n, syscall.ENOSPC
	}
	return n, nil
}

func TestFullDiskLeavesTheFile(t *testing.T) {
	const before = "# a comment\n"
	for _, blank := range []bool{false, true} {
		disk := &fullDisk{before}
		err := File{data: []byte(before), blank: blank}.write(disk, strings.Repeat("A=1\n", 50))
		if !errors.Is(err, syscall.ENOSPC) || disk.text != before {
			t.Errorf("%v, and the file has %q", err, disk.text)
		}
	}
}

func TestEditDuringTheCommandIsKept(t *testing.T) {
	path := filepath.Join(t.TempDir(), "fjord.env")
	f, err := ReadFile(path)
	if err := errors.Join(err, os.WriteFile(path, []byte("FJ_PORT=1\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	err = f.Add("A=1\n")
	if text, _ := os.ReadFile(path); err == nil || string(text) != "FJ_PORT=1\n" {
		t.Errorf("%v, and the file has %q", err, text)
	}
}

func TestOrigins(t *testing.T) {
	for typed, want := range map[string]string{
		"HTTPS://App.Example.com/call#x": "https://app.example.com",
		"http://localhost:3000/":         "http://localhost:3000",
		"app.example.com, b.example":     "app.example.com b.example",
		"localhost:5173":                 "//localhost:5173",
		"*.example.com":                  "//*.example.com",
		"“https://bücher.example”":       "https://xn--bcher-kva.example",
		"http://[2001:db8::1]":           "http://[2001:db8::1]",
		"https:/a.example":               "",
		"https://":                       "",
		"a.example:99999":                "",
		"*":                              "",
	} {
		origins, err := parseOrigins([]string{typed})
		if got := strings.Join(origins, " "); got != want || (err == nil) != (want != "") {
			t.Errorf("%s: %q, %v", typed, got, err)
		}
	}
}

func TestFileHasOnlyNamesAddressesAndSecrets(t *testing.T) {
	r := Request{Name: "call.example.com", Apps: []string{"https://app.example.com"}, Servers: "192.0.2.1,192.0.2.2"}
	plan, err := New(r, map[string]string{}, machine())
	if err != nil {
		t.Fatal(err)
	}

	got := regexp.MustCompile(`(?m)^\w+`).FindAllString(plan.Text, -1)
	want := []string{"FJ_CHECK_ORIGIN", "FJ_CLUSTER_SECRET", "FJ_CLUSTER_SERVERS", "FJ_DOMAIN", "FJ_JOIN_KEY", "FJ_SERVER_API_TOKEN", "FJ_WEBHOOK_SECRET"}
	if !slices.Equal(slices.Sorted(slices.Values(got)), want) {
		t.Errorf("it writes %v", got)
	}
}

func TestFileThatTheServerWouldRefuse(t *testing.T) {
	_, _, err := initialize(t, fileWith(t, "FJ_DOMAIN=call.example.com\nFJ_SERVER_API_TOKEN=change-me\n"), Request{}, machine())
	if err == nil || !strings.Contains(err.Error(), "FJ_SERVER_API_TOKEN: This is a public example value") {
		t.Error(err)
	}
}
