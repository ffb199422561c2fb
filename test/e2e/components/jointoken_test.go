//go:build e2e

package components

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	peertoken "github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/testkit"
)

// ffmpeg publishes with a token of fjord token, which creates the room. The recording names it.
func TestEncoderWithAJoinToken(t *testing.T) {
	t.Parallel()
	n := &node{t: t, resources: t.TempDir(), env: map[string]string{"FJ_JOIN_KEY": testkit.JoinKey}}
	n.restart()
	terminal := testkit.Terminal{Dir: t.TempDir()}
	command := testkit.Doc(t, "docs/guides/join-tokens.md", "Sign a token", 1)[0]
	_, command, _ = strings.Cut(command, " ") // the node has another key than the guide
	token := strings.TrimSpace(terminal.Run(t, "FJ_JOIN_KEY='"+testkit.JoinKey+"' "+command))
	if out, err := whipCommand(t, n.API+"/whip/other", token, "white", "").CombinedOutput(); err == nil || !strings.Contains(string(out), "401") {
		t.Errorf("another room: %v %s", err, out)
	}
	n.publishWHIP("lesson-7", token, "white", "")
	testkit.Within(t, limit, "the room exists", func() bool {
		_, body, _ := n.Do(http.MethodGet, "/room/lesson-7", "")
		return strings.Contains(body, `"identity":"user-42"`)
	})
	n.add("lesson-7", "recording", map[string]any{"format": "mp4"})
	player := &whepPlayer{token: testkit.JoinToken(testkit.JoinKey, "lesson-7", "viewer", nil)}
	n.play(player, "lesson-7").shows(235)
	request, _ := http.NewRequestWithContext(t.Context(), http.MethodDelete, player.session, nil)
	for _, c := range []struct {
		token  string
		status int
	}{{token, http.StatusUnauthorized}, {player.token, http.StatusOK}} {
		request.Header.Set("Authorization", "Bearer "+c.token)
		response, err := n.Client().Do(request)
		if err != nil || response.Body.Close() != nil || response.StatusCode != c.status {
			t.Errorf("DELETE: %v %v", response, err)
		}
	}
	testkit.Within(t, limit, "the report has the identity", func() bool {
		names, _ := filepath.Glob(filepath.Join(n.resources, "raw_recordings", "lesson-7", "*", "report.json"))
		if len(names) == 0 {
			return false
		}
		text, _ := os.ReadFile(names[0])
		return strings.Contains(string(text), `"identity":"user-42","attributes":{"name":"Ana"}`)
	})
}

// An invalid offer creates no room. An expired token serves its own session, and starts no other.
func TestOfferSessionOutlastsItsToken(t *testing.T) {
	t.Parallel()
	secret := strings.Repeat("s", 64)
	n := &node{t: t, resources: t.TempDir(), env: map[string]string{"FJ_JOIN_KEY": testkit.JoinKey, "FJ_SECRET_KEY_BASE": secret}}
	n.restart()
	responds := func(method, url, bearer, mediaType string, want int) {
		t.Helper()
		request, _ := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader("a=end-of-candidates\r\n"))
		request.Header.Set("Authorization", "Bearer "+bearer)
		request.Header.Set("Content-Type", mediaType)
		response, err := n.Client().Do(request)
		if err != nil || response.Body.Close() != nil || response.StatusCode != want {
			t.Fatalf("%s %s: %v %v, want %d", method, url, response, err, want)
		}
	}
	encoder := testkit.JoinToken(testkit.JoinKey, "show", "encoder", map[string]any{"create": true})
	responds(http.MethodPost, n.API+"/whip/show", encoder, "application/sdp", http.StatusBadRequest)
	responds(http.MethodGet, n.API+"/room/show", testkit.Token, "", http.StatusNotFound)
	n.publishWHIP("show", encoder, "white", "")
	testkit.Within(t, limit, "the encoder publishes", func() bool {
		_, body, _ := n.Do(http.MethodGet, "/room/show", "")
		return strings.Contains(body, `"video"`)
	})
	signer, err := peertoken.New(secret)
	if err != nil {
		t.Fatal(err)
	}
	for _, kind := range []string{"join token", "peer token"} {
		player := &whepPlayer{token: testkit.JoinToken(testkit.JoinKey, "show", kind, nil)}
		n.play(player, "show").shows(235)
		peerURL := player.session[:strings.LastIndex(player.session, "/")]
		expired := testkit.JoinToken(testkit.JoinKey, "show", kind, map[string]any{"exp": time.Now().Unix() - 1})
		if kind == "peer token" {
			expired = signer.Sign(peertoken.Claims{Room: "show", Peer: filepath.Base(peerURL)}, time.Now().Add(-2*peertoken.MaxAge))
		}
		responds(http.MethodPost, n.API+"/whep/show", expired, "application/sdp", http.StatusUnauthorized)
		responds(http.MethodDelete, peerURL, expired, "", http.StatusUnauthorized)
		responds(http.MethodDelete, peerURL+"/other", expired, "", http.StatusNotFound)
		responds(http.MethodPatch, player.session, expired, "application/trickle-ice-sdpfrag", http.StatusNoContent)
		responds(http.MethodDelete, player.session, expired, "", http.StatusOK)
	}
}
