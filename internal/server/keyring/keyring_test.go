package keyring

import (
	"crypto/rand"
	"encoding/json"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// keyVariables are the words in which the tests write settings.
var keyVariables = map[string]map[string]string{
	"single":   {},
	"dev":      {"FJ_DIST_ENABLED": "true", "FJ_SERVER_API_TOKEN": ""},
	"base1":    {"FJ_SECRET_KEY_BASE": "base 1"},
	"base2":    {"FJ_SECRET_KEY_BASE": "base 2"},
	"-base1":   {"FJ_SECRET_KEY_BASE_OLD": "base 1"},
	"secret1":  {"FJ_DIST_ENABLED": "true", "FJ_CLUSTER_SECRET": "8d2f61c07ab94e35b1f0c6d97e2a4853f90b7c1e"},
	"secret2":  {"FJ_DIST_ENABLED": "true", "FJ_CLUSTER_SECRET": "5b1f0c6d97e2a4853f90b7c1e8d2f61c07ab94e3"},
	"-secret1": {"FJ_CLUSTER_SECRET_OLD": "8d2f61c07ab94e35b1f0c6d97e2a4853f90b7c1e"},
	"cookie1":  {"FJ_DIST_ENABLED": "true", "FJ_DIST_COOKIE": "cookie 1"},
	"cookie2":  {"FJ_DIST_ENABLED": "true", "FJ_DIST_COOKIE": "cookie 2"},
	"-cookie1": {"FJ_DIST_COOKIE_OLD": "cookie 1"},
	"token2":   {"FJ_SERVER_API_TOKEN": "token2"},
	"-token1":  {"FJ_SERVER_API_TOKEN_OLD": "token1"},
}

func keyState(t *testing.T) *statestore.Store {
	t.Helper()
	state, err := statestore.Open(statestore.Options{Base: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = state.Close(t.Context()) })
	return state
}

// startKeys is the start of a node without connections. A word with a minus is an _OLD variable.
func startKeys(t *testing.T, state *statestore.Store, settings string) *keyring {
	t.Helper()
	env := map[string]string{"FJ_SERVER_API_TOKEN": "token1"}
	for word := range strings.FieldsSeq(settings) {
		for name, value := range keyVariables[word] {
			if env[name] = value; value == "" {
				delete(env, name)
			}
		}
	}
	sys := config.Env(env)
	sys.Random = func(key []byte) error { _, err := rand.Read(key); return err }
	cfg, _, err := config.Load(sys, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := state.Sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	s, err := Open(t.Context(), Options{Config: cfg, Store: state, Logger: slog.New(slog.DiscardHandler), CatchUp: &nodes.CatchUp{}})
	if err != nil {
		t.Fatal(err)
	}
	s.keys.allAccept = func(string, bool) bool { return true }
	return s.keys
}

func linkOf(r *keyring) string { return r.signer.StreamKey(token.Claims{Room: "r", Peer: "p"}, true) }

func opens(r *keyring, link string) bool {
	_, err := r.signer.VerifyForOffer(link, time.Now())
	return err == nil
}

// Each start makes a link. valid has a + for each link that the last start accepts.
func TestKeysThroughChangesOfSettings(t *testing.T) {
	t.Parallel()
	for starts, valid := range map[string]string{
		"single, cookie1, secret1, secret1 base1, secret1 base1 cookie2":      "+++++",
		"secret1, cookie1, single, secret2":                                   "++++",
		"cookie1, cookie1 base1, single":                                      "+-+",
		"single, secret1, secret2 -secret1":                                   "+++",
		"single, secret1, secret2 -secret1, secret2":                          "--++",
		"single, secret1, secret2 -secret1, single":                           "--++",
		"single, secret1, secret2 -secret1, secret1, single":                  "++-++",
		"single, secret2, secret1":                                            "+-+",
		"secret1, secret2 -secret1, secret2 -secret1 base1, secret2 base1":    "-+++",
		"secret1, secret1 base1, secret2 base1":                               "-++",
		"single, secret1, secret1 base1, secret1 base2 -base1":                "++++",
		"single, secret1, secret1 base1, secret1 base2 -base1, secret1 base2": "---++",
		"single, base1, base2 -base1, single":                                 "---+",
		"single, secret1, secret1 token2 -token1, secret1 token2":             "++++",
		"single, cookie1, cookie1 token2 -token1, cookie1 token2":             "+-++",
		"cookie1, cookie1 token2 -token1, cookie2 -cookie1 token2 -token1":    "+++",
		"cookie1, cookie2 -cookie1, single":                                   "-++",
		"cookie1, cookie1 base1, cookie2 base1":                               "-++",
		"dev, single":                                                         "-+",
	} {
		state, got := keyState(t), ""
		var links []string
		var last *keyring
		for settings := range strings.SplitSeq(starts, ",") {
			last = startKeys(t, state, settings)
			links = append(links, linkOf(last))
		}
		for _, link := range links {
			got += map[bool]string{true: "+", false: "-"}[opens(last, link)]
		}
		if got != valid {
			t.Errorf("%s: %s, want %s", starts, got, valid)
		}
	}
}

func TestKeysBetweenNodes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		starts, other string // the link is of the first start
		private, want bool
	}{
		{"single, secret1", "secret1", true, true},
		{"single, secret1", "secret1", false, false},
		{"secret1", "secret1 base1", false, true},
		{"cookie1, cookie1 base1", "cookie1 base1", false, true},
		{"single, secret2 -secret1", "secret2 -secret1", true, true},
		{"single, secret2 -secret1", "secret2", true, false},
		{"secret1, secret1 base1", "secret2 base1", true, false},
		{"secret1, secret1 base2 -base1", "secret1 base2", true, false},
		{"base1", "base2", true, false},
	} {
		state, link := keyState(t), ""
		var node *keyring
		for settings := range strings.SplitSeq(c.starts, ",") {
			if node = startKeys(t, state, settings); link == "" {
				link = linkOf(node)
			}
		}
		offer := node.offer(c.private)
		if text, _ := json.Marshal(offer); !c.private && strings.Contains(string(text), `"key"`) {
			t.Errorf("%+v: a key is sent in the clear", c)
		}
		disk := keyState(t)
		other := startKeys(t, disk, c.other)
		if err := other.adopt(offer, c.private); err != nil {
			t.Fatal(err)
		}
		if opens(other, link) != c.want || opens(startKeys(t, disk, c.other), link) != c.want {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}

func TestUnusedDerivedKeyIsRefused(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"secret1", "cookie1"} {
		if opens(startKeys(t, keyState(t), source+" base1"), linkOf(startKeys(t, nil, source))) {
			t.Errorf("%s: a cluster that has always had FJ_SECRET_KEY_BASE accepts another key", source)
		}
	}
}

// See docs/develop/formats.md.
func TestStoredKeys(t *testing.T) {
	t.Parallel()
	var sample map[string]map[string]json.RawMessage
	text, err := os.ReadFile("../../../testdata/formats/keys-1/keys.json")
	if err != nil || json.Unmarshal(text, &sample) != nil {
		t.Fatal("cannot read the sample", err)
	}
	state := keyState(t)
	state.Put(statestore.Keys, copiedKeysGroup, "mark", []byte("copied by 0.4.0"))
	for name, record := range sample[acceptedKeysGroup] {
		state.Put(statestore.Keys, acceptedKeysGroup, name, record)
	}
	r := startKeys(t, state, "secret2 -secret1 base1")
	for mark := range sample[acceptedKeysGroup] {
		if !slices.Contains(r.marks(), mark) {
			t.Errorf("the key %s is not accepted", mark)
		}
	}
	if len(r.all()) != 5 || !startKeys(t, state, "secret2 -secret1 base1").has("copied by 0.4.0") {
		t.Errorf("%d keys, or the one of 0.4.0 is lost", len(r.all()))
	}
	if got := startKeys(t, state, "secret2 base1").all(); len(got) != 2 {
		t.Errorf("%d keys after the rotation, want those of the two settings", len(got))
	}
}
