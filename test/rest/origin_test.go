package rest_test

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// TestStrangePages: while the API token is the one of the manual, pages of other sites
// cannot use a server of the visitor's machine, and the reader of page and log learns
// what to set.
func TestStrangePages(t *testing.T) {
	t.Parallel()
	const strange, listed = "http://strange.test", "https://app.test:5173"
	ports := testkit.FreePorts(t, 2)
	for name, env := range map[string]map[string]string{
		"development mode":   {"FJ_CHECK_ORIGIN": "app.test", "FJ_PORT": strconv.Itoa(ports[0]), "FJ_METRICS_PORT": strconv.Itoa(ports[1])},
		"the known token":    {"FJ_CHECK_ORIGIN": "app.test"},
		"a token of its own": {"FJ_SERVER_API_TOKEN": "sesame-of-the-api", "FJ_CHECK_ORIGIN": "app.test"},
	} {
		t.Run(name, func(t *testing.T) {
			f := testkit.StartFjord(t, testkit.FjordOptions{Env: env, Bare: name == "development mode"}).WaitUp(t)
			known := env["FJ_SERVER_API_TOKEN"] != "sesame-of-the-api"
			for origin, welcome := range map[string]bool{
				"": true, listed: true, "http://localhost:5173": true, "http://127.0.0.2:5173": true, "http://[::1]:5173": true, "http://10.0.2.2:5173": true,
				strange: !known, "null": !known,
			} {
				for _, method := range []string{http.MethodOptions, http.MethodPost} {
					status, body := fromPage(t, f, method, origin, env["FJ_SERVER_API_TOKEN"])
					if (status < 300) != welcome || !welcome && !strings.Contains(body, "FJ_CHECK_ORIGIN") {
						t.Errorf("%s from %q: %d %s", method, origin, status, body)
					}
				}
				local := origin != "http://10.0.2.2:5173" && origin != strange && origin != "null" // the server is on this machine, too
				if socket := opens(t, f, origin); socket != (welcome && (known || local)) {
					t.Errorf("websocket from %q: %v", origin, socket)
				}
			}
			f.WaitLog(t, 2*time.Second, `origin=http://strange.test \[warning\] .*set FJ_CHECK_ORIGIN`)
			if n := len(f.Matches(`origin=http://strange.test`)); n != 1 {
				t.Errorf("%d lines about a page", n)
			}
		})
	}
}

// fromPage asks for a room as a page's browser does, or for leave to.
func fromPage(t *testing.T, f *testkit.Fjord, method, origin, token string) (status int, body string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, f.API+"/room", nil)
	if err != nil {
		t.Fatal(err)
	}
	if token == "" {
		token = testkit.Token
	}
	request.Header.Set("Authorization", "Bearer "+token)
	if method == http.MethodOptions {
		request.Header.Set("Access-Control-Request-Method", http.MethodPost)
	}
	if origin != "" {
		request.Header.Set("Origin", origin)
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, string(text)
}

// opens says whether a page gets a websocket.
func opens(t *testing.T, f *testkit.Fjord, origin string) bool {
	t.Helper()
	header := http.Header{}
	if origin != "" {
		header.Set("Origin", origin)
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	ws, answer, err := websocket.Dial(ctx, "ws"+strings.TrimPrefix(f.API, "http")+"/socket/server/websocket", &websocket.DialOptions{HTTPHeader: header})
	if err != nil {
		if answer == nil || answer.StatusCode != http.StatusForbidden {
			t.Errorf("%q: %v", origin, err)
		}
		return false
	}
	_ = ws.CloseNow()
	return true
}
