//go:build e2e

package netns

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
)

// The manual's HAProxy carries validation, the redirect, HTTPS and TURN, and the log names the client.
func TestDomainBehindTCPProxy(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "haproxy")
	const url = "https://call.example.com"
	lab := acmelab.New(t, acmelab.Options{})
	server, client := lab.Server(lab.AddHost("192.0.2.1/24"), "FJ_SERVER_API_TOKEN="+lab.Token), lab.AddHost("192.0.2.10/24")
	lab.Point("call.example.com", "192.0.2.1")
	server.SaveSettings(t, testkit.Block(t, "docs/operate/https.md", "Pass TCP through", "env"))
	proxy := testkit.Block(t, "docs/operate/https.md", "Pass TCP through", "text")
	if err := os.WriteFile(filepath.Join(server.Dir, "haproxy.cfg"), []byte(proxy), 0o600); err != nil {
		t.Fatal(err)
	}
	server.Type(t, "haproxy -db -n 100 -f haproxy.cfg")
	testkit.Within(t, time.Minute, "HAProxy listens", func() bool { return testkit.PortOpen(client, "192.0.2.1:443") })
	node := server.Type(t, "fjord --env-file fjord.env")
	lab.WaitReady(client, url)
	lab.Calls(client, url, "192.0.2.1")
	if out, err := lab.Curl(client, "--location", "http://call.example.com/readyz"); strings.TrimSpace(out) != "ok" {
		t.Errorf("through port 80: %s, %v", out, err)
	}
	if out, err := lab.Curl(client, "--fail", "-o", os.DevNull, "-H", "authorization: Bearer "+lab.Token, url+"/backup"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	node.WaitLog(t, 5*time.Second, regexp.QuoteMeta(client.Addr())+".*copy of the state file")

	if _, err := lab.Curl(client, "--haproxy-protocol", url+":8443/readyz"); err == nil {
		t.Error("a header from the client was accepted")
	}
	node.WaitLog(t, 5*time.Second, regexp.QuoteMeta(client.Addr())+".*unexpected PROXY protocol header")
}
