package mixed

import (
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
)

// sharedKey is a FJ_SECRET_KEY_BASE that all nodes of a test have.
const sharedKey = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

// idsOfClients checks rooms whose ids say nothing of their owner.
func idsOfClients(t *testing.T, nodes []*testkit.Fjord) {
	t.Helper()
	for _, id := range []string{"hall", "lobby", "attic"} {
		if r, err := nodes[0].PostRoom(`{"roomId":"` + id + `"}`); err != nil || r.ID != id {
			t.Errorf("room %s: %+v %v", id, r, err)
		}
		for _, f := range nodes {
			if !has(f, id) {
				t.Errorf("%s does not find the room %s", f.Name, id)
			}
			if _, err := f.PostRoom(`{"roomId":"` + id + `"}`); err == nil || !strings.Contains(err.Error(), "status 400") {
				t.Errorf("%s makes a second room %s: %v", f.Name, id, err)
			}
		}
		if status, body, err := nodes[1].Do(http.MethodDelete, "/room/"+id, ""); err != nil || status != http.StatusNoContent {
			t.Errorf("delete %s: %d %s %v", id, status, body, err)
		}
	}
}

// roomOn makes rooms through a node until one is at an address.
func roomOn(t *testing.T, f *testkit.Fjord, address string) string {
	t.Helper()
	for range 10 {
		if r := answers(t, f); r.Address == address {
			return r.ID
		}
	}
	t.Fatalf("no room at %s", address)
	return ""
}

// A token of one node is good on the others when they share a key, one of their
// own or one that they derive from what they share: then the room is what is not
// found there. With nothing but what everybody knows it is not derived.
func TestTokensOfOtherNodes(t *testing.T) {
	for name, c := range map[string]struct {
		env    []string
		reason string // of the other node
		log    string
	}{
		"shared key":        {[]string{"FJ_SECRET_KEY_BASE", sharedKey}, "room not found", ""},
		"derived":           {[]string{"FJ_DIST_COOKIE", "of-our-own", "FJ_SERVER_API_TOKEN", "a-token-of-our-own"}, "room not found", `\[warning\].*derived from FJ_SERVER_API_TOKEN and FJ_DIST_COOKIE`},
		"default cookie":    {[]string{"FJ_SERVER_API_TOKEN", "a-token-of-our-own"}, "invalid token", `\[error\].*valid on this node only`},
		"well-known token":  {[]string{"FJ_DIST_COOKIE", "of-our-own"}, "invalid token", `\[warning\].*valid on this node only`},
		"different secrets": {[]string{"FJ_SECRET_KEY_BASE", ""}, "invalid token", ""},
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			w := newWorld(t)
			var nodes []*testkit.Fjord
			for i, node := range []string{"f1@localhost", "f2@localhost"} {
				env := append([]string{"FJ_DIST_NODES", "f1@localhost"}, c.env...)
				if env[3] == "" {
					env[3] = strings.Repeat(string(rune('a'+i)), 64)
				}
				nodes = append(nodes, w.fjord(node, env...))
			}
			testkit.WaitMesh(t, 3*time.Second, nodes...)
			members(t, 3*time.Second, 2, nodes...)
			a := addPeer(t, nodes[1], roomOn(t, nodes[0], "f2:1"))
			if err := enter(t, nodes[0], a.token); err == nil || !strings.Contains(err.Error(), c.reason) {
				t.Errorf("another node: %v, want %q", err, c.reason)
			}
			if err := enter(t, nodes[1], a.token); err != nil {
				t.Errorf("its own node: %v", err)
			}
			if c.log != "" {
				nodes[0].WaitLog(t, time.Second, c.log)
			}
		})
	}
}

// originalToken makes a token as Phoenix.Token does: by erl, not by Fjord's code.
func originalToken(t *testing.T, signed time.Time) string {
	t.Helper()
	expr := fmt.Sprintf(`S = <<"%s">>, K = crypto:pbkdf2_hmac(sha256, S, S, 1000, 32),
		E = fun(B) -> binary:replace(binary:replace(string:trim(base64:encode(B), trailing, "="), <<"+">>, <<"-">>, [global]), <<"/">>, <<"_">>, [global]) end,
		P = E(term_to_binary({#{peer_id => <<"p">>, room_id => <<"r">>}, %d, 86400})), H = <<"SFMyNTY.", P/binary>>,
		M = E(crypto:mac(hmac, sha256, K, H)), io:put_chars([H, ".", M]), halt().`, sharedKey, signed.UnixMilli())
	out, err := exec.CommandContext(t.Context(), "erl", "-noshell", "-eval", strings.ReplaceAll(expr, "\n", " ")).CombinedOutput()
	if err != nil {
		t.Fatalf("make a token: %v\n%s", err, out)
	}
	return string(out)
}
