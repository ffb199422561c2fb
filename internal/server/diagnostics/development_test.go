package diagnostics

import "testing"

func TestDevelopmentSettings(t *testing.T) {
	const own = "app: 0123456789abcdef0123456789abcdef"
	for _, c := range []struct {
		env       map[string]string
		warns     bool
		publicKey string
	}{
		{map[string]string{}, false, ""},
		{map[string]string{"FJ_LIVEKIT_KEYS": own}, true, ""},
		{map[string]string{"FJ_LIVEKIT_KEYS": own, "FJ_SERVER_API_TOKEN": "development"}, false, ""},
		{map[string]string{"FJ_LIVEKIT_KEYS": "devkey: secret"}, false, "FJ_LIVEKIT_KEYS"},
		{map[string]string{"FJ_JOIN_KEY": "an-example-use-a-random-one-of-your-own"}, false, "FJ_JOIN_KEY"},
		{map[string]string{"FJ_DIST_ENABLED": "true", "FJ_DIST_NODE_NAME": "a@localhost"}, false, "FJ_DIST_COOKIE"},
		{map[string]string{"FJ_DIST_ENABLED": "true", "FJ_DIST_NODE_NAME": "a@localhost", "FJ_DIST_COOKIE": "0123456789abcdef"}, false, ""},
	} {
		cfg := loaded(t, c.env)
		if text, key := DevelopmentWarning(cfg), PublicKey(cfg); (text != "") != c.warns || key != c.publicKey {
			t.Errorf("%v: warning %q, public key %q", c.env, text, key)
		}
	}
}
