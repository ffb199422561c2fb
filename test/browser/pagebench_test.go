//go:build e2e && bench

package browser

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

const (
	// watchLobby runs before the page, and notes when it shows the lobby.
	watchLobby = `() => {
		globalThis.lobbyShown = new Promise((done) => {
			const check = () => document.querySelector("#lobby")?.hidden === false && done(performance.now());
			new MutationObserver(check).observe(document, { subtree: true, attributeFilter: ["hidden"] });
		});
	}`
	readVisit = `lobbyShown.then((lobby) => {
		const [page] = performance.getEntriesByType("navigation");
		const loads = [page, ...performance.getEntriesByType("resource")].filter(({ startTime }) => startTime < lobby);
		const kB = loads.reduce((sum, { transferSize }) => sum + transferSize, 0) / 1000;
		const info = loads.find(({ name }) => name.endsWith("/call/info")).responseEnd;
		return { lobby, info, connected: page.requestStart, document: page.responseEnd, requests: loads.length, kB };
	})`
)

// pageVisit has its times in ms since the navigation began.
type pageVisit struct{ Lobby, Connected, Document, Info, Requests, KB float64 }

// pageVisits are the visits of one kind to one server.
type pageVisits []pageVisit

func (visits pageVisits) median(of func(pageVisit) float64) float64 {
	var values []float64
	for _, v := range visits {
		values = append(values, of(v))
	}
	slices.Sort(values)
	return values[len(values)/2]
}

func (visits pageVisits) lobby() float64 {
	return visits.median(func(v pageVisit) float64 { return v.Lobby })
}

func (visits pageVisits) String() string {
	return fmt.Sprintf("%.0f ms (connected at %.0f, document at %.0f, /call/info at %.0f; %.0f requests, %.0f kB)",
		visits.lobby(),
		visits.median(func(v pageVisit) float64 { return v.Connected }),
		visits.median(func(v pageVisit) float64 { return v.Document }),
		visits.median(func(v pageVisit) float64 { return v.Info }),
		visits.median(func(v pageVisit) float64 { return v.Requests }),
		visits.median(func(v pageVisit) float64 { return v.KB }))
}

// visitTwice opens a link in a new browser profile, and then in a new tab of it.
func visitTwice(t *testing.T, browser *bridge, link string) (first, second pageVisit) {
	d := browser.openWith(t, map[string]any{"url": link, "width": 1280, "height": 800, "script": watchLobby})
	d.do("evaluate", map[string]any{"code": readVisit}, &first)

	d.do("reopen", map[string]any{}, nil)
	d.do("evaluate", map[string]any{"code": readVisit}, &second)

	d.do("close", map[string]any{}, nil)
	return first, second
}

// TestBenchLobby times the call page until its lobby, over HTTP/2 at an RTT of 100 ms, beside the last release.
func TestBenchLobby(t *testing.T) {
	const rounds = 5
	names := []string{"tree.example.com", "release.example.com"}
	lab, dir := testkit.NewLab(t), t.TempDir()
	laptop := lab.AddBehindLink("192.0.2.10/24", netem.Shape{Delay: 50})
	laptop.SetHosts("127.0.0.1 localhost", "192.0.2.1 "+names[0], "192.0.2.2 "+names[1])
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	roots := testkit.WriteCertificate(t, cert, key, 1, names...)

	var links [2]string
	for i, binary := range []string{"", testkit.ReleaseBinary(t)} {
		node := testkit.StartFjord(t, testkit.FjordOptions{Host: lab.AddHost(fmt.Sprintf("192.0.2.%d/24", 1+i)), Binary: binary, Env: map[string]string{
			"FJ_IP": "0.0.0.0", "FJ_PORT": "443", "FJ_HOST": names[i], "FJ_SSL_CERT_PATH": cert, "FJ_SSL_KEY_PATH": key,
		}}).OverHTTPS(names[i], roots).WaitUp(t)
		_, links[i] = callLink(t, node, `{}`, `{}`)
	}

	// Chromium caches nothing from a server whose certificate it only tolerates.
	browser := startBridgeUnder(t, "verifying chromium", "dashboard.mjs", laptop, append(laptop.Under(), "env", "FJORD_BROWSER_ROOT="+cert))
	t.Cleanup(browser.close)

	var firsts, seconds [2]pageVisits
	for round := range rounds {
		for _, i := range []int{round % 2, 1 - round%2} {
			first, second := visitTwice(t, browser, links[i])
			firsts[i], seconds[i] = append(firsts[i], first), append(seconds[i], second)
		}
	}

	row := func(visits [2]pageVisits) string {
		return fmt.Sprintf("%v | %v | %.2f", visits[0], visits[1], visits[0].lobby()/visits[1].lobby())
	}
	t.Logf("\n| visit | this tree | %s | ratio, target 0.5 |\n|---|---|---|---|\n| first | %s |\n| second | %s |", testkit.ReleaseName, row(firsts), row(seconds))
}
