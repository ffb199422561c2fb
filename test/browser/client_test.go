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

// firefox is a stock Firefox. It has no H264, whose codec it would download.
var firefox = client{allSDKs()[0], "firefox"}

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

// eachSDK runs a test with the newest published SDK and with ours, in the long form with all of them.
func eachSDK(t *testing.T, test func(t *testing.T, with client)) {
	t.Helper()
	each(t, newest.browser, test)
}

// eachClient is eachSDK, and then those two in Firefox.
func eachClient(t *testing.T, test func(t *testing.T, with client)) {
	t.Helper()
	for _, browser := range []string{newest.browser, firefox.browser} {
		t.Run(browser, func(t *testing.T) { each(t, browser, test) })
	}
}

func each(t *testing.T, browser string, test func(t *testing.T, with client)) {
	t.Helper()
	sdks := allSDKs()[:2]
	if soak() && browser == newest.browser {
		sdks = allSDKs()
	}
	for _, sdk := range sdks {
		t.Run(sdk, func(t *testing.T) { test(t, client{sdk, browser}) })
	}
}
