package server

import (
	"log/slog"
	"maps"
	"strings"
	"testing"
)

func TestOnlyAnExampleTokenIsRefused(t *testing.T) {
	err := Refusal(t.Context(), configFrom(t, map[string]string{"FJ_SERVER_API_TOKEN": "9f2c41d07be3a856"}))
	if err != nil {
		t.Errorf("a token of the operator's own is refused: %q", err)
	}

	err = Refusal(t.Context(), configFrom(t, map[string]string{"FJ_SERVER_API_TOKEN": "change-me"}))
	if err == nil || !strings.Contains(err.Error(), "FJ_SERVER_API_TOKEN") {
		t.Errorf("an example token: %v", err)
	}
}

func TestTrialWithAPublicOldCookieRefusesPublicNodes(t *testing.T) {
	for old, want := range map[string]bool{"fishjam_cookie": false, "7be39f2c41": true} {
		cfg := configFrom(t, map[string]string{
			"FJ_SERVER_API_TOKEN": "development", "FJ_DIST_ENABLED": "true", "FJ_DIST_COOKIE": "51c0e7d94b3a86f2", "FJ_DIST_COOKIE_OLD": old,
		})
		allows := distAllow(cfg, slog.New(slog.DiscardHandler))

		if got := allows("f2@host", address("1.2.3.4")); got != want {
			t.Errorf("old cookie %s: a node at a public address may connect: %t", old, got)
		}
		if !allows("f2@host", address("10.0.0.2")) {
			t.Errorf("old cookie %s: a node at a private address is refused", old)
		}
	}
}

func TestShortCookieAdmitsNoPublicNode(t *testing.T) {
	type env = map[string]string
	for _, c := range []struct {
		env  env
		want bool
	}{
		{env{"FJ_DIST_COOKIE": "app"}, false},
		{env{"FJ_DIST_COOKIE": "app", "FJ_SERVER_API_TOKEN": "development"}, false},
		{env{"FJ_DIST_COOKIE": "app", "FJ_CLUSTER_SECRET": "c41d8f09b27e5a63d0f94b18e72c6a35"}, true}, // it verifies certificates
		{env{"FJ_DIST_COOKIE": "51c0e7d94b3a86f2", "FJ_DIST_COOKIE_OLD": "app"}, true},
		{env{"FJ_DIST_COOKIE": "fishjam_cookie"}, true},
	} {
		all := env{"FJ_SERVER_API_TOKEN": "9f2c41d07be3a856", "FJ_DIST_ENABLED": "true"}
		maps.Copy(all, c.env)
		cfg := configFrom(t, all)
		allows := distAllow(cfg, slog.New(slog.DiscardHandler))

		if err := Refusal(t.Context(), cfg); err != nil || !allows("f2@host", address("10.0.0.2")) {
			t.Errorf("%v cannot join a private cluster: %v", c.env, err)
		}
		if got := allows("f2@host", address("1.2.3.4")); got != c.want {
			t.Errorf("%v: a node at a public address may connect: %t", c.env, got)
		}
	}
}
