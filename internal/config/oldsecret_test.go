package config

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
)

func TestOldSecrets(t *testing.T) {
	c := mustLoad(t, env{
		"FJ_SERVER_API_TOKEN": "t2", "FJ_SERVER_API_TOKEN_OLD": "t1", "FJ_SECRET_KEY_BASE": "k2", "FJ_SECRET_KEY_BASE_OLD_FILE": "/text/k1",
		"FJ_DIST_COOKIE": "c2", "FJ_DIST_COOKIE_OLD": "c1", // the tools use them without distribution
	})
	if c.OldAPIToken != "t1" || c.OldSecretKeyBase != "k1" || c.Dist.OldCookie != "c1" || c.ServerAPIToken != "t2" || c.Dist.Cookie != "c2" {
		t.Errorf("%q %q %q", string(c.OldAPIToken), string(c.OldSecretKeyBase), string(c.Dist.OldCookie))
	}
	c = mustLoad(t, env{"FJ_SERVER_API_TOKEN": "t", "FJ_SERVER_API_TOKEN_OLD": "t"})
	if c.OldAPIToken != "" {
		t.Error("a token is its own predecessor")
	}
	for name, set := range map[string]env{
		"FJ_SERVER_API_TOKEN_OLD is set, but FJ_SERVER_API_TOKEN is not.": {"FJ_SERVER_API_TOKEN_OLD": "t"},
		"FJ_SECRET_KEY_BASE_OLD is set, but FJ_SECRET_KEY_BASE is not.":   {"FJ_SECRET_KEY_BASE_OLD": "k"},
		"FJ_DIST_COOKIE_OLD_FILE is set, but FJ_DIST_COOKIE is not.":      {"FJ_DIST_ENABLED": "true", "FJ_DIST_COOKIE_OLD_FILE": "/text/c"},
		"HTTP clients cannot send it":                                     {"FJ_SERVER_API_TOKEN": "t", "FJ_SERVER_API_TOKEN_OLD": "t\r"},
	} {
		_, _, err := Load(testSystem(set), nil)
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%v, want %s", err, name)
		}
	}
}

func TestMissingOldSecretFile(t *testing.T) {
	c, notes, err := Load(testSystem(env{
		"FJ_SERVER_API_TOKEN": "t2", "FJ_SERVER_API_TOKEN_OLD_FILE": "/text/t1", "FJ_SECRET_KEY_BASE": "k", "FJ_SECRET_KEY_BASE_OLD_FILE": "/none",
	}), nil)
	warned := slices.ContainsFunc(notes, func(n Note) bool {
		return n.Level == slog.LevelWarn && strings.Contains(n.Message, "/none, which does not exist")
	})
	if err != nil || !warned || c.OldAPIToken != "t1" || c.OldSecretKeyBase != "" {
		t.Errorf("%v, notes %v, old token %q, old key %q", err, notes, string(c.OldAPIToken), string(c.OldSecretKeyBase))
	}
}
