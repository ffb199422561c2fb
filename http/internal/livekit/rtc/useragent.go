package rtc

import (
	"cmp"
	"strings"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// completeClient adds the browser and the system, which the JavaScript SDK does not name. It tells apart
// only what the dialect has rules for, with the names that livekit-server uses.
func completeClient(client *lkpb.ClientInfo, userAgent string) {
	has := func(token string) bool { return strings.Contains(userAgent, token) }
	switch {
	case client.Browser != "":
	case has("Firefox/"):
		client.Browser = "Firefox"
	case has("Chrome/"): // it also claims to be Safari
		client.Browser = "Chrome"
	case has("AppleWebKit/") && has("Mobile/"):
		client.Browser = "Mobile Safari"
	case has("AppleWebKit/"):
		_, version, _ := strings.Cut(userAgent, "Version/")
		version, _, _ = strings.Cut(version, " ")
		client.Browser, client.BrowserVersion = "Safari", strings.ToValidUTF8(version, "")
	}
	for _, system := range []string{"Android", "Ubuntu", "Fedora", "Linux"} {
		if has(system) {
			client.Os = cmp.Or(client.Os, system)
		}
	}
}

// describeClient is the user agent of a call report: the SDK, what it says about its device, and the header.
func describeClient(client *lkpb.ClientInfo, userAgent string) string {
	var parts []string
	if sdk := client.GetSdk(); sdk != lkpb.ClientInfo_UNKNOWN {
		parts = append(parts, strings.TrimSuffix("livekit-"+strings.ToLower(sdk.String())+"/"+client.GetVersion(), "/"))
	}
	if device := strings.Fields(client.GetOs() + " " + client.GetDeviceModel()); len(device) > 0 {
		parts = append(parts, "("+strings.Join(device, " ")+")")
	}
	return strings.TrimSpace(strings.Join(append(parts, userAgent), " "))
}
