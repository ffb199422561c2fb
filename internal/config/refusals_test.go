package config

import (
	"io/fs"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"
)

// realServer adds a token of the operator's own, unless the settings have one.
func realServer(settings env) env {
	all := env{"FJ_SERVER_API_TOKEN": "9f2c41d07be3a856"}
	maps.Copy(all, settings)
	return all
}

func refused(problems Problems) string {
	var names []string
	for _, p := range problems {
		names = append(names, p.Variable)
	}
	return strings.Join(names, " ")
}

func TestRefusals(t *testing.T) {
	const joinKey = "an-example-use-a-random-one-of-your-own"
	gossip := func(more env) env {
		all := realServer(env{"FJ_DIST_ENABLED": "true", "FJ_DIST_STRATEGY_NAME": "GOSSIP"})
		maps.Copy(all, more)
		return all
	}
	spanning := func(more env) env {
		all := realServer(env{"FJ_DIST_ENABLED": "true", "FJ_ROOM_ROUTING": "spanning"})
		maps.Copy(all, more)
		return all
	}

	for _, c := range []struct {
		env  env
		want string
	}{
		{realServer(nil), ""},
		{env{"FJ_SERVER_API_TOKEN": "change-me", "FJ_DIST_ENABLED": "true", "JF_DIST_COOKIE": "CHANGE_ME"}, "FJ_SERVER_API_TOKEN JF_DIST_COOKIE"},
		{env{"FJ_SERVER_API_TOKEN": "$(openssl rand -hex 32)"}, "FJ_SERVER_API_TOKEN"},
		{env{"FJ_SERVER_API_TOKEN": "Development"}, "FJ_SERVER_API_TOKEN"},
		{realServer(env{"FJ_LIVEKIT_KEYS": "own: 51c0e7d94b3a86f2, devkey: secret"}), "FJ_LIVEKIT_KEYS"},
		{realServer(env{"FJ_JOIN_KEY": joinKey}), "FJ_JOIN_KEY"},
		{realServer(env{"FJ_SECRET_KEY_BASE": "fishjam_cookie"}), "FJ_SECRET_KEY_BASE"},
		{realServer(env{"FJ_WEBHOOK_SECRET": "whsec_" + exampleWebhookKey}), "FJ_WEBHOOK_SECRET"},
		{realServer(env{"FJ_SERVER_API_TOKEN_OLD": `"change-me"`}), ""},
		{realServer(env{"FJ_DIST_COOKIE": "change-me-too", "FJ_DIST_ENABLED": "false"}), ""},
		{realServer(env{"FJ_DIST_ENABLED": "true", "FJ_DIST_COOKIE": "fishjam_cookie"}), ""},
		{realServer(env{"FJ_DIST_ENABLED": "true", "JF_DIST_COOKIE": "jellyfish_cookie"}), ""},
		{env{"FJ_SERVER_API_TOKEN": "development", "FJ_JOIN_KEY": joinKey, "FJ_HOST": "call.example.com"}, ""},

		{env{"FJ_SERVER_API_TOKEN": "a", "FJ_LIVEKIT_KEYS": "k: s"}, "FJ_SERVER_API_TOKEN FJ_LIVEKIT_KEYS"},
		{env{"FJ_SERVER_API_TOKEN": "9f2c41d07be3a85"}, "FJ_SERVER_API_TOKEN"},
		{realServer(env{"FJ_SECRET_KEY_BASE": "51c0e7"}), "FJ_SECRET_KEY_BASE"},
		{realServer(env{"FJ_LIVEKIT_KEYS": "${LIVEKIT_API_KEY}: ${LIVEKIT_API_SECRET}"}), "FJ_LIVEKIT_KEYS"},
		{realServer(env{"FJ_JOIN_KEY": "${THE_JOIN_KEY_OF_OUR_PRODUCTION_SERVERS}"}), "FJ_JOIN_KEY"},
		{realServer(env{"FJ_CLUSTER_SECRET": "${THE_SHARED_KEY_OF_OUR_PRODUCTION_SERVERS}"}), "FJ_CLUSTER_SECRET"},
		{realServer(env{"FJ_DIST_ENABLED": "true", "FJ_DIST_COOKIE": "$COOKIE"}), "FJ_DIST_COOKIE"},
		{realServer(env{"FJ_DIST_ENABLED": "true", "FJ_DIST_COOKIE": "secret"}), "FJ_DIST_COOKIE"},
		{realServer(env{"FJ_DIST_ENABLED": "true", "FJ_DIST_COOKIE": "app", "FJ_DIST_COOKIE_OLD": "a"}), ""},
		{realServer(env{"FJ_SERVER_API_TOKEN_OLD": "a"}), ""},
		{realServer(env{"FJ_SERVER_API_TOKEN_OLD": "${SECRET}"}), ""},
		{realServer(env{"FJ_S3_BUCKET": "media", "FJ_S3_REGION": "eu", "FJ_S3_ACCESS_KEY_ID": "minio", "FJ_S3_SECRET_ACCESS_KEY": "minio123"}), ""},
		{env{"FJ_SERVER_API_TOKEN": "development", "FJ_LIVEKIT_KEYS": "k: s", "FJ_SECRET_KEY_BASE": "${KEY}"}, ""},

		{gossip(env{"FJ_DIST_GOSSIP_SECRET": "${GOSSIP}"}), "FJ_DIST_GOSSIP_SECRET"},
		{gossip(nil), "FJ_DIST_GOSSIP_SECRET"},
		{gossip(env{"FJ_DIST_GOSSIP_SECRET": ""}), ""},
		{gossip(env{"FJ_DIST_GOSSIP_SECRET": "51c0e7"}), ""},
		{gossip(env{"FJ_CLUSTER_SECRET": "c41d8f09b27e5a63d0f94b18e72c6a35"}), ""},
		{gossip(env{"FJ_SERVER_API_TOKEN": "development"}), ""},
		{gossip(env{"FJ_DIST_ENABLED": "false"}), ""},

		{spanning(env{"FJ_DIST_COOKIE": "fishjam_cookie"}), "FJ_SECRET_KEY_BASE"},
		{spanning(env{"FJ_DIST_COOKIE": "fishjam_cookie", "FJ_SECRET_KEY_BASE": "51c0e7d94b3a86f2"}), ""},
		{spanning(env{"FJ_DIST_COOKIE": "fishjam_cookie", "FJ_DIST_ENABLED": "false"}), ""},
		{spanning(env{"FJ_DIST_COOKIE": "51c0e7"}), ""},
		{spanning(env{"FJ_DIST_COOKIE": "51c0e7", "FJ_SERVER_API_TOKEN": "development"}), "FJ_SECRET_KEY_BASE"},
		{env{"FJ_DIST_ENABLED": "true", "FJ_ROOM_ROUTING": "spanning"}, ""},

		{env{"FJ_WEBRTC_TURN_IP": "192.0.2.1"}, "FJ_SERVER_API_TOKEN"},
		{env{"FJ_WEBRTC_TURN_IP": "10.0.0.2,media.example.com"}, "FJ_SERVER_API_TOKEN"},
		{env{"FJ_HOST": "call.example.com"}, "FJ_SERVER_API_TOKEN"},
		{env{"FJ_HOST": "call.example.com", "FJ_WEBRTC_TURN_IP": "127.0.0.1"}, ""},
		{env{"FJ_WEBRTC_TURN_IP": "192.168.1.20,laptop.local"}, ""},
		{env{"FJ_HOST": "laptop:5002"}, ""},

		{env{"FJ_DIST_NODES": "f1@a"}, "FJ_DIST_ENABLED"},
		{env{"FJ_DIST_NODES": "f1@a", "FJ_DIST_ENABLED": "false"}, ""},
		{env{"FJ_EVENT_RETENTION": "72"}, "FJ_EVENT_RETENTION"},
		{env{"FJ_EVENT_RETENTION": "72s", "FJ_WEBHOOK_RETRY_TIME": "3600"}, ""},
	} {
		if got := refused(mustLoad(t, c.env).Refusals()); got != c.want {
			t.Errorf("%v: refused %q, want %q", c.env, got, c.want)
		}
	}
}

func TestFlaw(t *testing.T) {
	for want, secrets := range map[Flaw][]Secret{
		"":          {"", "9f2c41d07be3a856", "$k7Qz9mP2x4Lw8RtB", "k7$Qz9{mP2}x4Lw8R", "$2b$12$KIXQJ4u0b1mZ7yq", "%k7Qz9mP2x4Lw8RtB%"},
		FlawExample: {"secret", "$(openssl rand -hex 32)", "<your-api-token-here>", "<YOUR_SECRET_KEY_BASE>"},
		FlawShort:   {"a", `"9f2c41d07be3a85" `, "zażółćgęśląjaźń"},
		FlawUnexpanded: {
			"${SECRET}", `"${PRODUCTION_API_TOKEN}"`, "${API_TOKEN:-fallback}", "${API_TOKEN:?must be set}", "production-${API_TOKEN}",
			"$PRODUCTION_API_TOKEN", "$production_api_token", "$(cat /run/secrets/token)", "`cat /run/secrets/token`",
			"%PRODUCTION_API_TOKEN%", "$env:PRODUCTION_TOKEN", "{{ .Values.apiToken }}", "${{ secrets.API_TOKEN }}",
		},
	} {
		for _, s := range secrets {
			if got := s.Flaw(); got != want {
				t.Errorf("%s: %q, want %q", string(s), got, want)
			}
		}
	}
}

func TestCookieRefusal(t *testing.T) {
	for _, c := range []struct {
		env  env
		want string
	}{
		{realServer(env{"FJ_DIST_ENABLED": "true"}), "FJ_DIST_COOKIE"},
		{realServer(nil), ""},
		{realServer(env{"FJ_DIST_ENABLED": "true", "FJ_DIST_COOKIE": "fishjam_cookie"}), ""},
		{realServer(env{"FJ_DIST_ENABLED": "true", "FJ_CLUSTER_SECRET": "c41d8f09b27e5a63d0f94b18e72c6a35"}), ""},
		{env{"FJ_DIST_ENABLED": "true", "FJ_SERVER_API_TOKEN": "development"}, ""},
	} {
		if got := refused(mustLoad(t, c.env).CookieRefusal()); got != c.want {
			t.Errorf("%v: refused %q, want %q", c.env, got, c.want)
		}
	}
}

func TestPublicKey(t *testing.T) {
	const example = "an-example-use-a-random-one-of-your-own"
	const own = "c41d8f09b27e5a63d0f94b18e72c6a35"

	for _, c := range []struct {
		env  env
		want string
	}{
		{nil, ""},
		{env{"FJ_LIVEKIT_KEYS": "devkey: secret"}, "FJ_LIVEKIT_KEYS"},
		{env{"FJ_LIVEKIT_KEYS": "k: s"}, "FJ_LIVEKIT_KEYS"},
		{env{"FJ_JOIN_KEY": example}, "FJ_JOIN_KEY"},
		{env{"FJ_JOIN_KEY": own, "FJ_JOIN_KEY_OLD": example}, "FJ_JOIN_KEY"},
		{env{"FJ_SECRET_KEY_BASE": example}, "FJ_SECRET_KEY_BASE"},
		{env{"FJ_SECRET_KEY_BASE": own, "FJ_SECRET_KEY_BASE_OLD": example}, "FJ_SECRET_KEY_BASE"},
		{env{"FJ_DIST_ENABLED": "true"}, "FJ_DIST_COOKIE"},
		{env{"FJ_DIST_ENABLED": "true", "FJ_DIST_COOKIE": own}, ""},
		{env{"FJ_DIST_ENABLED": "true", "FJ_SECRET_KEY_BASE": own}, ""},
		{env{"FJ_DIST_ENABLED": "true", "FJ_SERVER_API_TOKEN": "development"}, ""}, // each node generates its key
	} {
		if got := mustLoad(t, c.env).PublicKey(); got != c.want {
			t.Errorf("%v: %q, want %q", c.env, got, c.want)
		}
	}
}

// A secret that a reader can copy is refused by a server that has it.
func TestEveryPublishedSecretIsAnExample(t *testing.T) {
	assignment := regexp.MustCompile(`(FJ_(?:SERVER_API_TOKEN|SECRET_KEY_BASE|JOIN_KEY|WEBHOOK_SECRET|DIST_COOKIE))(?:_OLD)?(?:=|: )"?(\w[\w-]*)`)
	root := os.DirFS("../..")
	found := 0
	for _, pattern := range []string{"README.md", "docs/*/*.md", "examples/*/README.md", "compose/*.yaml", "release/systemd/fjord.env"} {
		pages, _ := fs.Glob(root, pattern)
		for _, page := range pages {
			text, err := fs.ReadFile(root, page)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range assignment.FindAllStringSubmatch(string(text), -1) {
				found++
				c := mustLoad(t, realServer(env{"FJ_DIST_ENABLED": "true", m[1]: m[2]}))
				if examples := c.ExampleSecrets(); len(examples) != 1 || examples[0].Variable != m[1] {
					t.Errorf("%s: %s is not in exampleValues", page, m[0])
				}
			}
		}
	}
	if found == 0 {
		t.Error("the pattern matches nothing")
	}
}

func TestTLSReplacesTheGossipSecretOnlyIfItVerifies(t *testing.T) {
	for verify, want := range map[string]string{"peer": "", "chain": "", "none": "FJ_DIST_GOSSIP_SECRET"} {
		c, _, err := Load(withFiles(t, realServer(env{
			"FJ_DIST_ENABLED": "true", "FJ_DIST_STRATEGY_NAME": "GOSSIP",
			"FJ_DIST_TLS_CERT": "/cert", "FJ_DIST_TLS_KEY": "/key", "FJ_DIST_TLS_CACERT": "/cert", "FJ_DIST_TLS_VERIFY": verify,
		})), nil)
		if err != nil {
			t.Fatal(err)
		}

		if got := refused(c.Refusals()); got != want {
			t.Errorf("%s: refused %q, want %q", verify, got, want)
		}
	}
}
