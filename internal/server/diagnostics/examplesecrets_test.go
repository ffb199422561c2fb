package diagnostics

import (
	"fmt"
	"maps"
	"net/netip"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/node"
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
		{env{"FJ_DIST_COOKIE": "51c0e7d94b3a86f2", "FJ_DIST_COOKIE_OLD": "fishjam_cookie"}, "FJ_DIST_COOKIE_OLD"},
		{env{"FJ_DIST_COOKIE": "app", "FJ_DIST_COOKIE_OLD": "a"}, "FJ_DIST_COOKIE FJ_DIST_COOKIE_OLD"},
		{env{"FJ_SERVER_API_TOKEN_OLD": "a"}, "FJ_SERVER_API_TOKEN_OLD"},
		{env{"FJ_DIST_STRATEGY_NAME": "GOSSIP", "FJ_DIST_GOSSIP_SECRET": "51c0e7"}, "FJ_DIST_GOSSIP_SECRET"},
		{env{"FJ_DIST_COOKIE": "change-me"}, ""}, // the server refuses it
		{env{"FJ_DIST_STRATEGY_NAME": "GOSSIP", "FJ_DIST_GOSSIP_SECRET": ""}, "FJ_DIST_GOSSIP_SECRET"},
		{env{"FJ_SERVER_API_TOKEN": "development", "FJ_SECRET_KEY_BASE": "change-me"}, ""},
		{env{"FJ_SERVER_API_TOKEN": "development", "FJ_IP": "0.0.0.0", "FJ_HOST": "localhost:5001"}, "This"},
		{env{"FJ_SERVER_API_TOKEN": "development", "FJ_DOMAIN": "call.example.com", "FJ_HTTPS": "proxy"}, "This"},
	} {
		all := env{"FJ_SERVER_API_TOKEN": "9f2c41d07be3a856", "FJ_DIST_ENABLED": "true"}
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

func TestCheckNamesTheNodesOwnRefusal(t *testing.T) {
	for _, c := range []struct{ cookie, address, want, other string }{
		{"fishjam_cookie", "1.2.3.4", "FJ_DIST_COOKIE", "FJ_DIST_ALLOW"},
		{"fishjam_cookie", "10.0.0.2", "FJ_DIST_ALLOW", "FJ_DIST_COOKIE"},
		{"51c0e7d94b3a86f2", "1.2.3.4", "FJ_DIST_ALLOW", "FJ_DIST_COOKIE"},
	} {
		cfg, _, err := config.Load(config.Env(map[string]string{"FJ_SERVER_API_TOKEN": "development", "FJ_DIST_ENABLED": "true", "FJ_DIST_COOKIE": c.cookie}), nil)
		if err != nil {
			t.Fatal(err)
		}

		var peer cluster.NodeReport
		peer.PeerStatus.Node, peer.State, peer.Missing = "f2@"+c.address, cluster.Down, true
		peer.Reason.Kind, peer.Reason.Err = "name_refused", &node.NameRefusedError{ByUs: true, Addr: netip.MustParseAddr(c.address)}
		view := overview.Merge([]overview.Report{{Node: overview.Node{Node: "f1@host", State: overview.NodeUp}, Sees: []overview.Sighting{sighting(cfg, peer)}}})

		said := fmt.Sprint(view.Problems)
		if !strings.Contains(said, c.want) || strings.Contains(said, c.other) {
			t.Errorf("%+v: %s", c, said)
		}
	}
}
