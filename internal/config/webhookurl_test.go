package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestLiveKitWebhookURLs(t *testing.T) {
	const two = "http://a/x|https://b/y"
	for text, want := range map[string]string{
		"http://a/x,https://b/y":                     two,
		" http://a/x , https://b/y,\n":               two,
		"http://a/x\nhttps://b/y http://a/x":         two,
		`"http://a/x,https://b/y"`:                   two,
		`"http://a/x","https://b/y"`:                 two,
		`['http://a/x', 'https://b/y']`:              two,
		"- http://a/x\n- https://b/y":                two,
		"http://a/x?types=a,b,,c.d":                  "http://a/x?types=a,b,,c.d",
		"http://a/x;https://b/y":                     two,
		"http://a/x | https://b/y":                   two,
		"http://a/x;v=1":                             "http://a/x;v=1",
		"http://a/x,y":                               "http://a/x,y",
		"http://a/x?types=a,b,http://[::1]:80":       "http://a/x?types=a,b|http://[::1]:80",
		"http://a/x,b.test/sesame":                   "entry 2: it does not begin with http://",
		"http://a/x?k=sesame,htp://b/y":              "entry 2: it does not begin with http://",
		"http://a/x http:///sesame":                  "entry 2: it has no host",
		"http://a:sesame/x":                          "entry 1: it is malformed",
		"http://a/" + strings.Repeat("sesame", 2000): "entry 1: it is longer",
	} {
		r := &reader{}
		readLiveKitWebhookURLs(r, value{name: "FJ_LIVEKIT_WEBHOOK_URL", text: text})
		var urls []string
		for _, url := range r.c.LiveKit.WebhookURLs() {
			urls = append(urls, string(url))
		}
		problems := fmt.Sprint(r.problems)
		if strings.HasPrefix(want, "entry") && (!strings.Contains(problems, want) || strings.Contains(problems, "sesame")) ||
			!strings.HasPrefix(want, "entry") && strings.Join(urls, "|") != want {
			t.Errorf("%.50q: got %q and %s, want %q", text, urls, problems, want)
		}
	}
}
