package diagnostics

import (
	"io/fs"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/config"
)

// examplesIn returns the variables that are reported for a node with its own token and these settings.
func examplesIn(t *testing.T, settings map[string]string) string {
	t.Helper()
	env := map[string]string{"FJ_SERVER_API_TOKEN": "9f2c41d07be3", "FJ_DIST_ENABLED": "true"}
	maps.Copy(env, settings)
	cfg, _, err := config.Load(config.Env(env), nil)
	if err != nil {
		t.Fatalf("a server with %v does not start: %v", settings, err)
	}
	var names []string
	for _, p := range ExampleSecrets(cfg) {
		names = append(names, strings.Fields(p.Text)[0])
	}
	return strings.Join(names, " ")
}

func TestExampleSecrets(t *testing.T) {
	type env = map[string]string
	for _, c := range []struct {
		env  env
		want string
	}{
		{nil, ""},
		{env{"FJ_SERVER_API_TOKEN": "change-me", "JF_DIST_COOKIE": "CHANGE_ME"}, "FJ_SERVER_API_TOKEN FJ_DIST_COOKIE"},
		{env{"FJ_SERVER_API_TOKEN": "$(openssl rand -hex 32)"}, "FJ_SERVER_API_TOKEN"},
		{env{"FJ_SERVER_API_TOKEN_OLD": `"change-me"`}, "FJ_SERVER_API_TOKEN_OLD"},
		{env{"FJ_DIST_COOKIE": "change-me-too", "FJ_DIST_ENABLED": "false"}, ""},
		{env{"FJ_SERVER_API_TOKEN": "development", "FJ_SECRET_KEY_BASE": "change-me"}, ""},
		{env{"FJ_SERVER_API_TOKEN": "development", "FJ_IP": "0.0.0.0", "FJ_HOST": "localhost:5001"}, ""},
		{env{"FJ_SERVER_API_TOKEN": "development", "FJ_DOMAIN": "call.example.com"}, "FJ_SERVER_API_TOKEN"},
	} {
		if got := examplesIn(t, c.env); got != c.want {
			t.Errorf("%v: %q, want %q", c.env, got, c.want)
		}
	}
}

// A secret that a reader can copy is reported on a server that has it.
func TestEveryPublishedSecretIsReported(t *testing.T) {
	assignment := regexp.MustCompile(`(FJ_(?:SERVER_API_TOKEN|SECRET_KEY_BASE|JOIN_KEY|WEBHOOK_SECRET|DIST_COOKIE))(?:_OLD)?(?:=|: )"?(\w[\w-]*)`)
	root := os.DirFS("../../..")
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
				if got := examplesIn(t, map[string]string{m[1]: m[2], "FJ_IP": "0.0.0.0"}); got != m[1] {
					t.Errorf("%s: %s is not in exampleSecrets", page, m[0])
				}
			}
		}
	}
	if found == 0 {
		t.Error("the pattern matches nothing")
	}
}
