package config

import (
	"maps"
	"strings"
	"testing"
)

func TestProblemsOfSIPOverTLS(t *testing.T) {
	for _, c := range []struct {
		env  env
		want string
	}{
		{env{"FJ_SIP_DIAL_IN": "false"}, "FJ_SIP_TLS_PORT: Only dial-in listens for TLS"},
		{env{"FJ_SIP_PORT": "5061"}, "FJ_SIP_TLS_PORT: FJ_SIP_PORT has the same port"},
		{env{}, "FJ_SIP_TLS_PORT: SIP over TLS needs a certificate"},
		{env{"FJ_SIP_TLS_CERT_PATH": "/text/c"}, "FJ_SIP_TLS_CERT_PATH: Only one of the certificate and its key is set"},
		{env{"FJ_SIP_TLS_KEY_PATH": "/text/k"}, "FJ_SIP_TLS_CERT_PATH: Only one of the certificate and its key is set"},
		{env{"FJ_SIP_TLS_CERT_PATH": "/text/c", "FJ_SIP_TLS_KEY_PATH": "/none"}, "FJ_SIP_TLS_KEY_PATH: The private key cannot be read"},
	} {
		all := env{"FJ_COMPONENTS_USED": "sip", "FJ_SIP_IP": "192.0.2.1", "FJ_SIP_DIAL_IN": "true", "FJ_SIP_TLS_PORT": "5061"}
		maps.Copy(all, c.env)
		if got := problems(t, all); len(got) != 1 || !strings.HasPrefix(got[0], c.want) {
			t.Errorf("%v: got %q, want %q", c.env, got, c.want)
		}
	}
}
