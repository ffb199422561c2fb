package config

import (
	"strings"
	"testing"
)

func TestCallFrameOrigins(t *testing.T) {
	const name = "FJ_CALL_FRAME_ORIGINS"
	for text, want := range map[string]string{
		"":                                        "",
		"example.com":                             "https://example.com",
		"HTTPS://Example.com./, //example.com":    "https://example.com",
		`"a.example" 'b.example:8443'`:            "https://a.example https://b.example:8443",
		"*.example.com https://bücher.example":    "https://*.example.com https://xn--bcher-kva.example",
		"localhost:* http://127.0.0.1:3000":       "http://localhost:* https://localhost:* http://127.0.0.1:3000",
		"example.com/a;script-src?b=http://c.com": "https://example.com",
	} {
		if got := strings.Join(mustLoad(t, env{name: text}).CallFrameOrigins, " "); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
	for text, cause := range map[string]string{
		"*": "any site", "https://*": "any site", "*.com": "any site", "true": "keywords", "'self'": "keywords",
		"ftp://example.com": "scheme", "https:": "port", "https:/example.com": "port", "example.com:70000": "port", "https://": "host name",
		"example.com;script-src": "host name", "a.*.example.com": "host name", "a_b.example": "host name",
		"ana@example.com": "user name", "http://[::1]:3000": "IPv6", "192.0.2": "IPv4",
	} {
		if got := problems(t, env{name: text}); len(got) != 1 || !strings.Contains(got[0], cause) {
			t.Errorf("%s: got %q, want %q in it", text, got, cause)
		}
	}
	for text, warning := range map[string]string{"https://example.com/meet": "every page", "http://example.com": "no camera"} {
		_, notes, err := loadSaved(env{name: text}, nil)
		if err != nil || !strings.Contains(strings.Join(notes, "\n"), warning) {
			t.Errorf("%s: got %q, %v, want %q in it", text, notes, err, warning)
		}
	}
}
