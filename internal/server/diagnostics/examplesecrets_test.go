package diagnostics

import (
	"maps"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

func TestPublicSecrets(t *testing.T) {
	type env = map[string]string
	for _, c := range []struct {
		env  env
		want string // how each warning begins
	}{
		{nil, ""},
		{env{"FJ_SERVER_API_TOKEN_OLD": `"change-me"`}, "FJ_SERVER_API_TOKEN_OLD"},
		{env{"FJ_DIST_COOKIE": "fishjam_cookie"}, "FJ_DIST_COOKIE"},
		{env{"FJ_DIST_COOKIE": "51c0e7", "FJ_DIST_COOKIE_OLD": "fishjam_cookie"}, "FJ_DIST_COOKIE_OLD"},
		{env{"FJ_DIST_COOKIE": "change-me"}, ""}, // the server refuses it
		{env{"FJ_DIST_STRATEGY_NAME": "GOSSIP", "FJ_DIST_GOSSIP_SECRET": ""}, "FJ_DIST_GOSSIP_SECRET"},
		{env{"FJ_SERVER_API_TOKEN": "development", "FJ_SECRET_KEY_BASE": "change-me"}, ""},
		{env{"FJ_SERVER_API_TOKEN": "development", "FJ_IP": "0.0.0.0", "FJ_HOST": "localhost:5001"}, "This"},
		{env{"FJ_SERVER_API_TOKEN": "development", "FJ_DOMAIN": "call.example.com", "FJ_HTTPS": "proxy"}, "This"},
	} {
		all := env{"FJ_SERVER_API_TOKEN": "9f2c41d07be3", "FJ_DIST_ENABLED": "true"}
		maps.Copy(all, c.env)
		cfg, _, err := config.Load(config.Env(all), nil)
		if err != nil {
			t.Fatal(err)
		}

		var names []string
		for _, p := range PublicSecrets(cfg) {
			names = append(names, strings.Fields(p.Text)[0])
			if p.Severity != overview.SeverityWarning {
				t.Errorf("%v fails the check that an upgrade waits for: %s", c.env, p.Text)
			}
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%v: %q, want %q", c.env, got, c.want)
		}
	}
}
