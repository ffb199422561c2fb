package config

import (
	"encoding/base64"
	"strings"
	"testing"
)

// TestWebhookSecret: one key, however it was saved; the libraries of receivers take it
// with its prefix and without.
func TestWebhookSecret(t *testing.T) {
	key := strings.Repeat("\x00k", 16)
	text := base64.StdEncoding.EncodeToString([]byte(key))
	for _, saved := range []string{text, "whsec_" + text, `"whsec_` + text + `"`, "whsec_" + text + "\r\n", byteOrderMark + "whsec_" + text + " "} {
		if c := mustLoad(t, env{"FJ_WEBHOOK_SECRET": saved}); string(c.WebhookSecret) != key {
			t.Errorf("%q became %q", saved, string(c.WebhookSecret))
		}
	}
	for _, wrong := range []string{"", "whsec_", "secret", "whsec_" + text[:16], "whsec_" + text + "!"} {
		_, _, err := Load(testSystem(env{"FJ_WEBHOOK_SECRET": wrong}), nil)
		if err == nil || !strings.Contains(err.Error(), "openssl rand") {
			t.Errorf("%q: %v", wrong, err)
		}
	}
}
