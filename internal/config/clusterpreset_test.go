package config

import (
	"encoding/hex"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
)

const (
	presetSecret = "6f1c9a07d35be842f07a1d96c4e3b258"
	formerSecret = "b47e20d9c1a6f3850e9d7c42a18b5f63"
)

func preset(more env) env {
	e := env{"FJ_DOMAIN": "call.example.com", "FJ_SERVER_API_TOKEN": "t", clusterServersName: "192.0.2.1,192.0.2.2", clusterSecretName: presetSecret}
	maps.Copy(e, more)
	return e
}

func shown(c Config, name string) string {
	for _, s := range c.Settings() {
		if s.Variable.Name == name {
			return s.Value + " from " + s.Source
		}
	}
	return ""
}

func TestPresetShowsValuesAndYieldsToSettings(t *testing.T) {
	for _, c := range []struct{ name, derived, own string }{
		{"FJ_DIST_ENABLED", "true from FJ_CLUSTER_SERVERS", "false"},
		{"FJ_DIST_NODE_NAME", "fjord@box from FJ_CLUSTER_SERVERS", "a@192.0.2.1"},
		{"FJ_DIST_QUERY", "192.0.2.1 192.0.2.2 from FJ_CLUSTER_SERVERS", "app.internal"},
		{"FJ_DIST_STRATEGY_NAME", "DNS from FJ_CLUSTER_SERVERS", "GOSSIP"},
		{"FJ_DIST_MIN_PORT", "9000 from FJ_CLUSTER_SERVERS", "9100"},
		{"FJ_DIST_MAX_PORT", "9000 from default", "8000"},
		{"FJ_ROOM_ROUTING", "spanning from FJ_CLUSTER_SERVERS", "transparent"},
		{"FJ_PEER_HOST", "call.example.com from FJ_DOMAIN", ""},
		{"FJ_CHECK_ORIGIN", "true from FJ_DOMAIN", "app.example.com"},
		{"FJ_DIST_COOKIE", "(hidden) from FJ_CLUSTER_SECRET", "(hidden)"},
		{"FJ_SECRET_KEY_BASE", "(hidden) from FJ_CLUSTER_SECRET", "(hidden)"},
		{"FJ_DIST_TLS_CERT", "(in memory) from FJ_CLUSTER_SECRET", ""},
	} {
		if got := shown(mustLoad(t, preset(nil)), c.name); got != c.derived {
			t.Errorf("%s is %s, want %s", c.name, got, c.derived)
		}
		if got := shown(mustLoad(t, inImage(t, preset(env{c.name: c.own}))), c.name); got != c.own+" from "+c.name {
			t.Errorf("%s=%s gives %s", c.name, c.own, got)
		}
	}
	c := mustLoad(t, preset(env{"FJ_DIST_COOKIE_FILE": "/text/own", "FJ_CLUSTER_SECRET_OLD": formerSecret, "FJ_DIST_NODES": "app@192.0.2.5"}))
	if c.Dist.Cookie != "own" || c.Dist.OldCookie != "" || c.OldSecretKeyBase == "" || !c.Dist.Uses(StrategyNodesList) {
		t.Errorf("with a cookie file, an old secret and a further node: %v", c)
	}
	if derived := mustLoad(t, preset(nil)).Dist; c.Dist.FallbackCookie != derived.Cookie || derived.FallbackCookie != "" {
		t.Error("the cookie of the secret must be accepted beside another, and only then")
	}
}

func TestPresetAsTyped(t *testing.T) {
	clean := mustLoad(t, preset(nil))
	for servers, secret := range map[string]string{
		"192.0.2.1, 192.0.2.2,\r":             presetSecret + "\r",
		`["192.0.2.1", "192.0.2.2"]`:          `"` + presetSecret + `"`,
		"\ufeff192.0.2.1;192.0.2.2 192.0.2.1": "\ufeff" + presetSecret + "\u00a0",
	} {
		c := mustLoad(t, preset(env{clusterServersName: servers, clusterSecretName: secret}))
		if c.String() != clean.String() || c.Dist.Cookie != clean.Dist.Cookie {
			t.Errorf("%q and %q differ from clean input", servers, secret)
		}
	}
}

func TestPresetProblems(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{clusterSecretName, "hunter2", "has 7 characters"},
		{clusterSecretName, "$(openssl rand -hex 32)", "no shell has run"},
		{clusterSecretName, strings.Repeat("abc123", 10), "simple pattern"},
		{clusterSecretName, "please-change-me-to-something-quite-long", "placeholder"},
		{"FJ_SERVER_API_TOKEN", presetSecret, "is the API token"},
		{clusterServersName, " ", "empty"},
		{clusterServersName, "192.0.2.1:9000", "has a port"},
		{clusterServersName, "f1@192.0.2.1", "node name"},
		{clusterServersName, "192.0.2.0/24", "network"},
		{clusterServersName, "192.0.2.256", "neither"},
		{"FJ_DIST_TLS_VERIFY", "none", "does not apply"},
	} {
		if got := problems(t, preset(env{c.name: c.text})); len(got) != 1 || !strings.Contains(got[0], c.want) {
			t.Errorf("%s=%s: %q", c.name, c.text, got)
		}
	}
	if got := problems(t, env{clusterServersName: "192.0.2.1"}); len(got) != 1 || !strings.Contains(got[0], "FJ_CLUSTER_SECRET is not") {
		t.Errorf("without a secret: %q", got)
	}
}

func TestRandomSecretsAreNotWeak(t *testing.T) {
	source, raw := rand.NewChaCha8([32]byte{}), make([]byte, minClusterSecret/2)
	for range 5000 {
		_, _ = source.Read(raw)
		if why := weakness(hex.EncodeToString(raw)); why != "" {
			t.Fatalf("%x: %s", raw, why)
		}
	}
}
