package config

import (
	"log/slog"
	"strings"
	"testing"
)

func TestHostThatContradictsTheDomain(t *testing.T) {
	for _, c := range []struct{ host, port, want string }{
		{"192.0.2.1:8080", "443", "the certificate is for call.example.com"},
		{"www.example.com", "443", "the certificate is for call.example.com"},
		{"call.example.com:8080", "443", "Fjord listens on port 443"},
		{"Call.example.com:443", "443", ""},
		{"call.example.com", "8443", ""},
		{"call.example.com:8443", "8443", ""},
	} {
		loaded, notes, err := Load(Env(withDomain(env{"FJ_HOST": c.host, "FJ_PORT": c.port})), nil)
		if err != nil || loaded.Host != c.host {
			t.Fatalf("%v: the host is %q: %v", c, loaded.Host, err)
		}
		warning := ""
		for _, n := range notes {
			if n.Variable == "FJ_HOST" && n.Level == slog.LevelWarn {
				warning = n.Message
			}
		}
		if (warning == "") != (c.want == "") || !strings.Contains(warning, c.want) {
			t.Errorf("%v: the warning is %q", c, warning)
		}
	}
}
