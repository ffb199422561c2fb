package config

import (
	"fmt"
	"strings"
	"testing"
)

func loadWords(words string) (Config, error) {
	env := map[string]string{"FJ_SERVER_API_TOKEN": "a token", "FJ_RESOURCES_BASE_PATH": "/state"}
	for word := range strings.FieldsSeq(words) {
		name, value, _ := strings.Cut(word, "=")
		env["FJ_"+name] = value
	}
	c, _, err := Load(Env(env), nil)
	return c, err
}

func TestWhoProvidesHTTPS(t *testing.T) {
	for words, want := range map[string]string{
		"DOMAIN=a.example":                                          "a.example at 0.0.0.0:443, redirect 80, CA true, TLS true, public false, media invalid IP",
		"DOMAIN=a.example HTTPS=LetsEncrypt":                        "a.example at 0.0.0.0:443, redirect 80, CA true, TLS true, public false, media invalid IP",
		"DOMAIN=a.example HTTPS=proxy":                              "a.example at 127.0.0.1:8080, redirect 0, CA false, TLS false, public true, media invalid IP",
		"DOMAIN=a.example HTTPS=proxy PORT=4000":                    "a.example at 127.0.0.1:4000, redirect 0, CA false, TLS false, public true, media invalid IP",
		"DOMAIN=192.0.2.1 HTTPS=acme":                               "192.0.2.1 at 0.0.0.0:443, redirect 80, CA true, TLS true, public false, media 192.0.2.1",
		"DOMAIN=192.0.2.1 HTTPS=self_signed":                        "192.0.2.1 at 0.0.0.0:443, redirect 80, CA false, TLS true, public false, media 192.0.2.1",
		"DOMAIN=https://[2001:DB8::1]/ HTTPS=self-signed PORT=8443": "[2001:db8::1]:8443 at 0.0.0.0:8443, redirect 80, CA false, TLS true, public false, media 2001:db8::1",
		"DOMAIN=2001:db8::1 HTTPS=proxy":                            "[2001:db8::1] at 127.0.0.1:8080, redirect 0, CA false, TLS false, public true, media 2001:db8::1",
		"HOST=HTTPS://a.example:8443":                               "a.example:8443 at 127.0.0.1:8080, redirect 0, CA false, TLS false, public true, media invalid IP",
		"HOST=a.example":                                            "a.example at 127.0.0.1:8080, redirect 0, CA false, TLS false, public false, media invalid IP",
	} {
		c, err := loadWords(words)
		got := fmt.Sprintf("%s at %s:%d, redirect %d, CA %t, TLS %t, public %t, media %s", c.Host, c.IP, c.Port, c.RedirectPort, c.ACME.Used(), c.TLS(), c.PublicHTTPS, c.WebRTC.TurnIP)
		if err != nil || got != want || (c.WebRTC.TurnName == "a.example") == c.WebRTC.TurnIP.IsValid() {
			t.Errorf("%s: %v\n got %s\nwant %s", words, err, got, want)
		}
	}
}

func TestHTTPSRefusals(t *testing.T) {
	for words, want := range map[string]string{
		"HTTPS=proxy":                             "FJ_DOMAIN is not set",
		"DOMAIN=a.example HTTPS=true":             "Expected acme, proxy or self-signed",
		"DOMAIN=10.0.0.1 HTTPS=acme":              "is a private address",
		"DOMAIN=100.64.0.1 HTTPS=acme":            "is a private address",
		"DOMAIN=192.0.2.1":                        "FJ_HTTPS=self-signed",
		"DOMAIN=0.0.0.0 HTTPS=proxy":              "is not an address at which clients reach",
		"DOMAIN=192.0.2.1:8443 HTTPS=self-signed": "has a port",
		"DOMAIN=a.example HTTPS=self-signed SSL_CERT_PATH=a SSL_KEY_PATH=b":                   "provides HTTPS too",
		"DOMAIN=a.example HTTPS=proxy COMPONENTS_USED=sip SIP_DIAL_IN=true SIP_TLS_PORT=5061": "SIP over TLS needs a certificate",
	} {
		if _, err := loadWords(words); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", words, err, want)
		}
	}
}

func TestRTMPBehindAProxy(t *testing.T) {
	for words, want := range map[string]string{"DOMAIN=a.example HTTPS=proxy": "0.0.0.0", "DOMAIN=a.example HTTPS=proxy IP=10.0.0.1": "10.0.0.1", "": "127.0.0.1"} {
		if c, err := loadWords(words); err != nil || c.RTMPIP().String() != want {
			t.Errorf("%s: %s, %v", words, c.RTMPIP(), err)
		}
	}
}
