package keyring

import (
	"maps"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// TestLevelOfAMissingKey: what is logged of FJ_SECRET_KEY_BASE is an error only where
// clients of other machines are concerned.
func TestLevelOfAMissingKey(t *testing.T) {
	for name, tc := range map[string]struct {
		env  map[string]string
		want string // level; "": no line
	}{
		"default cookie on loopback":            {map[string]string{"FJ_SERVER_API_TOKEN": "t"}, "[info]"},
		"well-known token on loopback":          {map[string]string{"FJ_SERVER_API_TOKEN": "development", "FJ_DIST_COOKIE": "c"}, "[info]"},
		"default cookie, open to all":           {map[string]string{"FJ_SERVER_API_TOKEN": "t", "FJ_IP": "0.0.0.0"}, "[error]"},
		"default cookie, behind a proxy":        {map[string]string{"FJ_SERVER_API_TOKEN": "t", "FJ_HOST": "media.example.com"}, "[error]"},
		"a trial, open to all":                  {map[string]string{"FJ_SERVER_API_TOKEN": "development", "FJ_IP": "0.0.0.0"}, "[warning]"},
		"development mode":                      {nil, "[info]"},
		"secrets, open to all":                  {map[string]string{"FJ_SERVER_API_TOKEN": "t", "FJ_DIST_COOKIE": "c", "FJ_IP": "0.0.0.0"}, "[warning]"},
		"a key":                                 {map[string]string{"FJ_SERVER_API_TOKEN": "t", "FJ_IP": "0.0.0.0", "FJ_SECRET_KEY_BASE": "k"}, ""},
		"without a cluster, with a known token": {map[string]string{"FJ_SERVER_API_TOKEN": "development", "FJ_DIST_ENABLED": "false"}, ""},
	} {
		env := map[string]string{"FJ_DIST_ENABLED": "true"}
		maps.Copy(env, tc.env)
		cfg, _, err := config.Load(config.Env(env), nil)
		if err != nil {
			t.Fatal(err)
		}
		out := &logtest.Buffer{}
		log, err := logx.New(logx.Options{Writer: out, Level: cfg.LogLevel})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Open(t.Context(), Options{Config: cfg, Logger: log.Slog("main"), CatchUp: &nodes.CatchUp{}}); err != nil {
			t.Fatal(err)
		}
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
		if got := out.String(); tc.want == "" && got != "" || !strings.Contains(got, tc.want) {
			t.Errorf("%s: %q, want %s", name, got, tc.want)
		}
	}
}
