package cli

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/config"
)

// TestToolsFollowNoRedirect: whatever listens on the server's port, it cannot send fjord
// check, and the API token, elsewhere.
func TestToolsFollowNoRedirect(t *testing.T) {
	elsewhere := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("asked for %s with %q", r.URL, r.Header.Get("Authorization"))
	}))
	defer elsewhere.Close()
	server := httptest.NewServer(http.RedirectHandler(elsewhere.URL, http.StatusTemporaryRedirect))
	defer server.Close()
	at := netip.MustParseAddrPort(strings.TrimPrefix(server.URL, "http://"))
	cfg := config.Config{IP: at.Addr(), Port: int(at.Port()), ServerAPIToken: "sesame"}
	if _, err := askServer(t.Context(), cfg, http.MethodGet, "/cluster", nil, http.StatusOK); err == nil || !strings.Contains(err.Error(), "307") {
		t.Error(err)
	}
}
