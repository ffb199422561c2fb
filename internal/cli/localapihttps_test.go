package cli

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/config"
)

func TestPlainRequestToHTTPSNamesTheVariables(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	at := server.Listener.Addr().(*net.TCPAddr).AddrPort()
	_, err := askServer(t.Context(), config.Config{IP: at.Addr(), Port: int(at.Port())}, http.MethodGet, "/health", nil, http.StatusOK)
	if err == nil || !strings.Contains(err.Error(), "FJ_DOMAIN or FJ_SSL_CERT_PATH") {
		t.Error(err)
	}
}
