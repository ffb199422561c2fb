//go:build e2e

package browser

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// The README's server stops, and is then killed, during a call on its call page. The long form adds a
// network without delay and loss, and the downtime of a reboot.
//
//fjord:soak restarts a server four times
func TestCallReturnsAfterARestart(t *testing.T) {
	overlap(t, heavy)
	t.Run("lossy", func(t *testing.T) { callReturns(t, lossyPath(), 0) })
	if soak() {
		t.Run("clean", func(t *testing.T) { callReturns(t, netem.Shape{}, 0) })
		t.Run("reboot", func(t *testing.T) { callReturns(t, lossyPath(), 20*time.Second) })
	}
}

// decodesVideo is the page's code to check the connections that it has listed.
const decodesVideo = `(async () => {
	for (const connection of connections.filter((c) => c.connectionState === "connected"))
		for (const report of (await connection.getStats()).values()) if (report.framesDecoded > 0) return true;
	return false;
})()`

func callReturns(t *testing.T, path netem.Shape, downtime time.Duration) {
	provokes(t, sessionLost, networkLost, mediaFailed)
	lab := acmelab.New(t, acmelab.Options{})
	server, laptop := lab.AddHost("192.0.2.1/24"), lab.AddBehindLink("192.0.2.10/24", path)
	laptop.SetHosts("127.0.0.1 localhost", "192.0.2.1 call.example.com")
	start := readmeServer(t, lab, server)
	n := start()
	room, url := callLink(t, n, `{"roomId":"standup"}`, `{"host":true}`)
	browser := startBridgeUnder(t, "chromium", "dashboard.mjs", laptop, laptop.Under())
	t.Cleanup(browser.close)
	ana := &visitor{browser.openURL(t, url, 1280, 900), "Ana"}
	ana.join("camera")
	var guestLink string
	ana.do("evaluate", map[string]any{"code": `location.href`}, &guestLink)
	ben := ana.visit("Ben", guestLink, 800, 600)
	ben.join("camera")
	ana.hears("Ben")
	ana.click("Participants")
	ana.click("Mute Ben")
	ben.says("#status", "The host has muted you")
	before := peers(t, n, room)

	for crashes, end := range []func(){func() { n.Stop(t) }, func() { n.Kill(t) }} {
		end()
		for _, v := range []*visitor{ana, ben} {
			v.do("evaluate", map[string]any{"code": `void (connections.length = 0)`}, nil)
		}
		time.Sleep(downtime)
		began := time.Now()
		n = start()
		ana.until("a new connection decodes video", decodesVideo)
		ben.until("a new connection decodes video", decodesVideo)
		t.Logf("both decode video %s after the start of the process", time.Since(began).Round(time.Millisecond))
		ana.until("the outage has needed few connections", `connections.length <= 12`)
		ana.sees("Ben")
		ben.sees("Ana")
		ben.hears("Ana")
		ben.until("only a crash marks a gap in the chat", fmt.Sprint(`document.querySelectorAll("#messages .gap").length === `, crashes))
		_, shown, _ := n.Do(http.MethodGet, "/room/"+room, "")
		if level := ana.level("Ben", levelPeriod); level > 0.001 || !strings.Contains(shown, `"mutedBy":"server"`) || !slices.Equal(peers(t, n, room), before) {
			t.Errorf("the muted guest has level %f in %s; the peers were %s", level, shown, before)
		}
	}

	// The guest misses its removal and a restart. Its page must not use the invitation for a new token.
	n.Kill(t)
	server.Nft("table inet cut { chain in { type filter hook input priority 0; ip saddr 192.0.2.10 reject; }; }\n")
	n = start()
	if status, body, err := n.Do(http.MethodDelete, fmt.Sprintf("/room/%s/peer/%s", room, before[1]), ""); status != http.StatusNoContent {
		t.Fatal(status, body, err)
	}
	n.Kill(t)
	server.Mend()
	n = start()
	ben.says("#trouble", "You were removed from this call")
	if left := peers(t, n, room); !slices.Equal(left, before[:1]) {
		t.Errorf("the peers are %s, and were %s", left, before)
	}
}

// readmeServer follows the README's recipe, and returns a function that starts the server.
func readmeServer(t *testing.T, lab *acmelab.Lab, host *testkit.Host) (start func() *testkit.Fjord) {
	t.Helper()
	lab.Point("call.example.com", host.Addr())
	terminal := lab.Server(host)
	command := lab.Follow(terminal, testkit.Doc(t, "docs/operate/https.md", "Set the variables yourself", 3))
	trust := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "call.example.com"}
	root, err := os.ReadFile(lab.Root)
	if err != nil || !trust.RootCAs.AppendCertsFromPEM(root) {
		t.Fatalf("read the CA's certificate: %v", err)
	}
	return func() *testkit.Fjord {
		n := testkit.ReachFrom(host, "https://"+host.Addr(), terminal.Type(t, command)).As(lab.Token)
		n.Client().Transport = &http.Transport{DialContext: host.Dial, TLSClientConfig: trust, DisableKeepAlives: true}
		t.Cleanup(func() {
			if bad := n.Matches(`.*(\[error\]|panic).*`); len(bad) > 0 {
				t.Errorf("the server logged errors: %q", bad)
			}
		})
		testkit.Within(t, time.Minute, "the server is ready", paced(n.Ready))
		return n
	}
}
