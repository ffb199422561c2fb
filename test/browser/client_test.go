//go:build e2e

package browser

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// client is what a peer joins with: a client SDK, by its name in bridge.mjs, in a
// browser.
type client struct{ sdk, browser string }

// newest is the client of tests that need no other.
var newest = client{allSDKs()[0], "chromium"}

// firefox is Debian's Firefox. It has no H264, whose codec it would download.
var firefox = client{allSDKs()[0], "firefox"}

// own and ownInFirefox have our SDK.
var own, ownInFirefox = client{ownSDK, newest.browser}, client{ownSDK, firefox.browser}

// ownSDK is the package in client/. Pages get it under the same import as the published ones.
const ownSDK = "fjord"

// allSDKs are the newest published SDK, ours in its place, and the older ones.
func allSDKs() []string {
	return []string{"ts-client-0.5.0", ownSDK, "ts-client-sdk-0.4.0", "ts-client-sdk-0.2.2"}
}

// oldest says whether the SDK is the one without reconnecting, reasons of refusal
// and a queue of commands.
func (c client) oldest() bool { return c.sdk == "ts-client-sdk-0.2.2" }

func soak() bool { return testkit.Soak() }

// The clients that a test runs with outside make soak, by what can differ in it.
var (
	// Signaling, reconnecting and the API differ by SDK, and not by browser.
	bothSDKs = []client{newest, own}
	// ICE, SDP and encoders also differ by browser. Each of these pairs has both SDKs and both
	// browsers, and related tests use different pairs.
	oursInFirefox      = []client{newest, ownInFirefox}
	publishedInFirefox = []client{own, firefox}
)

// only is for a test in which one client covers what can differ.
func only(c client) []client { return []client{c} }

// inChromium is every SDK in Chromium.
func inChromium() (all []client) {
	for _, sdk := range allSDKs() {
		all = append(all, client{sdk, newest.browser})
	}
	return all
}

// allClients adds the newest published SDK and ours in Firefox.
func allClients() []client { return append(inChromium(), firefox, ownInFirefox) }

// eachSDK runs a test with the given clients, and in make soak with every SDK in Chromium.
func eachSDK(t *testing.T, clients []client, test func(t *testing.T, with client)) {
	t.Helper()
	each(t, clients, inChromium(), test)
}

// eachClient is eachSDK, but make soak uses allClients.
func eachClient(t *testing.T, clients []client, test func(t *testing.T, with client)) {
	t.Helper()
	each(t, clients, allClients(), test)
}

func each(t *testing.T, clients, inSoak []client, test func(t *testing.T, with client)) {
	t.Helper()
	if soak() {
		clients = inSoak
	}
	for _, with := range clients {
		t.Run(with.browser+"/"+with.sdk, func(t *testing.T) { test(t, with) })
	}
}

// The browsers that a test of a page runs in outside make soak.
var (
	bothBrowsers = []string{newest.browser, firefox.browser}
	onlyChromium = []string{newest.browser}
	onlyFirefox  = []string{firefox.browser}
)

// eachBrowser runs a test in the given browsers, and in make soak in both.
func eachBrowser(t *testing.T, browsers []string, test func(t *testing.T, browser string)) {
	t.Helper()
	if soak() {
		browsers = bothBrowsers
	}
	for _, browser := range browsers {
		t.Run(browser, func(t *testing.T) { test(t, browser) })
	}
}
