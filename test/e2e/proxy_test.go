//go:build e2e

package e2e

import (
	"crypto/tls"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestHealthChecksOfHAProxy: it takes a node for healthy exactly while that is ready,
// with the checks that it makes by default.
func TestHealthChecksOfHAProxy(t *testing.T) {
	node, proxy := testkit.StartBehindHAProxy(t, map[string]string{"FJ_DRAIN_TIMEOUT": "1m", "FJ_RESTART_IN_PLACE": "false"})
	node.MustPostRoom(t, "")
	testkit.During(t, 2*time.Second, "the node is up", func() bool { return !strings.Contains(proxy.Log(), "DOWN") })
	node.Signal(t, syscall.SIGTERM) // it drains, and still answers
	for _, backend := range []string{"alone", "path"} {
		proxy.WaitLog(t, 10*time.Second, `Server `+backend+`/node is DOWN, reason: Layer7 wrong status, code: 503`)
	}
}

// TestOriginsBehindHAProxy: with FJ_CHECK_ORIGIN=:conn a page that came through the proxy
// may open websockets there, whether TLS ends at the proxy or nobody speaks it.
func TestOriginsBehindHAProxy(t *testing.T) {
	_, proxy := testkit.StartBehindHAProxy(t, map[string]string{
		"FJ_CHECK_ORIGIN": ":conn", "FJ_SERVER_API_TOKEN": "9f2c41d07be3a856", // with a known one, pages of this machine are let in besides
	})
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: proxy.Trust}}}
	for _, c := range []struct {
		url, origin string
		status      int
	}{
		{"https://" + proxy.Secure, "https://" + proxy.Secure, http.StatusSwitchingProtocols},
		{"http://" + proxy.Plain, "http://" + proxy.Plain, http.StatusSwitchingProtocols},
		{"https://" + proxy.Secure, "http://" + proxy.Secure, http.StatusForbidden},
		{"https://" + proxy.Secure, "https://media.example.com", http.StatusForbidden},
	} {
		ws, answer, err := websocket.Dial(t.Context(), c.url+"/media/socket/server/websocket", &websocket.DialOptions{
			HTTPClient: client, HTTPHeader: http.Header{"Origin": {c.origin}},
		})
		if err == nil {
			_ = ws.CloseNow()
		}
		if answer == nil || answer.StatusCode != c.status {
			t.Errorf("a page of %s at %s: %+v %v", c.origin, c.url, answer, err)
		}
	}
}
