package rtc

import (
	"testing"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestUserAgents(t *testing.T) {
	for userAgent, want := range map[string]string{
		"Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.6 Safari/605.1.15":                   "Safari/18.6/",
		"Mozilla/5.0 (iPhone; CPU iPhone OS 18_6 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.6 Mobile/15E148 Safari/604.1": "Mobile Safari//",
		"Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36":                                   "Chrome//Linux",
		"Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0":                                                                  "Firefox//Linux",
		"Mozilla/5.0 (X11; Ubuntu; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0":                                                          "Firefox//Ubuntu",
		"Mozilla/5.0 (Android 14; Mobile; rv:140.0) Gecko/140.0 Firefox/140.0":                                                                    "Firefox//Android",
		"okhttp/4.12.0": "//",
	} {
		var c lkpb.ClientInfo
		if completeClient(&c, userAgent); c.Browser+"/"+c.BrowserVersion+"/"+c.Os != want {
			t.Errorf("%s: got %v, want %s", userAgent, &c, want)
		}
	}
}
