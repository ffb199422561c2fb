package config

import (
	"maps"
	"strings"
	"testing"
)

// withDomain has the variables of the README's command, and more.
func withDomain(more env) env {
	e := env{"FJ_DOMAIN": "call.example.com", "FJ_SERVER_API_TOKEN": "secret"}
	maps.Copy(e, more)
	return e
}

func TestDomainAsUsersTypeIt(t *testing.T) {
	for want, typed := range map[string][]string{
		"call.example.com": {
			"CALL.Example.com", "call.example.com.", "https://call.example.com", "HTTP://call.example.com/", " call.example.com\r\n",
			"wss://call.example.com", "call.example.com:443", "https://call.example.com.:443/", `"call.example.com"`, byteOrderMark + "call.example.com",
		},
		"xn--bcher-kva.example.com": {"bücher.example.com", "BÜCHER.example.com", "XN--BCHER-KVA.example.com"},
		"xn--strae-oqa.example.com": {"straße.example.com"},
		"n1--eu.example.com":        {"n1--eu.example.com"},
	} {
		for _, text := range typed {
			if c := mustLoad(t, withDomain(env{"FJ_DOMAIN": text})); c.Domain != want || c.Host != want {
				t.Errorf("%q gives %q and the host %q", text, c.Domain, c.Host)
			}
		}
	}
	for want, typed := range map[string][]string{
		"empty":                 {"", " "},
		"IP address":            {"192.0.2.1", "https://192.0.2.1:443/", "2001:db8::1", "[2001:db8::1]:443"},
		"wildcard":              {"*.example.com"},
		"more than one":         {"a.example.com,b.example.com", "a.example.com b.example.com"},
		"not a valid":           {"a_b.example.com", "a..example.com", ".example.com", "me@example.com", strings.Repeat("a", 64) + ".com", "https://"},
		"valid domain name":     {"https//call.example.com", "https:/call.example.com", "192.0.2", "192.0.2.256"},
		"not a fully qualified": {"localhost", "call."},
		"has a path":            {"call.example.com/media"},
		"FJ_PORT to the port":   {"call.example.com:8443"},
	} {
		for _, text := range typed {
			if _, _, err := Load(Env(withDomain(env{"FJ_DOMAIN": text})), nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("%q: %v; want one problem with %q", text, err, want)
			}
		}
	}
}

func TestDomainDerivesWhatIsNotSet(t *testing.T) {
	derived := env{
		"FJ_HOST": "call.example.com", "FJ_IP": "0.0.0.0", "FJ_PORT": "443", "FJ_REDIRECT_PORT": "80",
		"FJ_WEBRTC_TURN_IP": "call.example.com", "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0", "FJ_WEBRTC_TURN_PORT_RANGE": "50000-50000",
	}
	for variable, value := range (env{
		"FJ_LOG_LEVEL": "info", "FJ_HOST": "lb.example.com", "FJ_IP": "192.0.2.1", "FJ_PORT": "8443", "FJ_REDIRECT_PORT": "8080",
		"FJ_WEBRTC_TURN_IP": "192.0.2.2", "FJ_WEBRTC_TURN_LISTEN_IP": "10.0.0.2", "FJ_WEBRTC_TURN_PORT_RANGE": "1-2",
	}) {
		c, want := mustLoad(t, withDomain(env{variable: value})), maps.Clone(derived)
		if want[variable] = value; variable == "FJ_PORT" {
			want["FJ_HOST"] += ":8443"
		}
		for _, s := range c.Settings() {
			if text, ok := want[s.Variable.Name]; ok && (s.Value != text || (s.Source == "FJ_DOMAIN") == (s.Variable.Name == variable)) {
				t.Errorf("with %s: %s=%s from %s, want %s", variable, s.Variable.Name, s.Value, s.Source, text)
			}
		}
		if advertised := c.WebRTC.TurnSharedHost != ""; advertised == (variable == "FJ_HOST") {
			t.Errorf("with %s: TURN on the HTTPS port is advertised at %q", variable, c.WebRTC.TurnSharedHost)
		}
		if !c.TLS() || c.MediaFollowsDomain() == (variable == "FJ_WEBRTC_TURN_IP") {
			t.Errorf("with %s: TLS %v, the media address follows the domain: %v", variable, c.TLS(), c.MediaFollowsDomain())
		}
	}
	if got := mustLoad(t, withDomain(env{"FJ_RESOURCES_BASE_PATH": "/data"})).ACME; got != (ACME{Directory: letsEncrypt, StoragePath: "/data/certificates"}) {
		t.Errorf("%+v", got)
	}
}

func TestOwnCertificateReplacesACME(t *testing.T) {
	cert, key := pair(t)
	sys := Env(withDomain(env{"FJ_SSL_CERT_PATH": "cert", "FJ_SSL_KEY_PATH": "key"}))
	sys.ReadFile = func(path string) ([]byte, error) { return map[string][]byte{"cert": cert, "key": key}[path], nil }
	if c, _, err := Load(sys, nil); err != nil || c.ACME.Used() || !c.TLS() || c.Port != 443 || c.RedirectPort != 80 {
		t.Errorf("%v: %v", c, err)
	}
}

func TestDomainProblems(t *testing.T) {
	for want, e := range map[string]env{
		"no API token":   {"FJ_DOMAIN": "call.example.com", "FJ_IP": "127.0.0.1"},
		"https URL":      withDomain(env{"FJ_ACME_DIRECTORY": "http://ca.example.com"}),
		"email address":  withDomain(env{"FJ_ACME_EMAIL": "ops"}),
		"cannot be read": withDomain(env{"FJ_ACME_CA_CERT_PATH": "/missing"}),
		"same port":      withDomain(env{"FJ_REDIRECT_PORT": "443"}),
		"no HTTPS":       {"FJ_REDIRECT_PORT": "80"},
	} {
		if _, _, err := Load(Env(e), nil); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%v: %v; want one problem with %q", e, err, want)
		}
	}
}
