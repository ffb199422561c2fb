//go:build e2e

package e2e

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

func TestDocsJoinTokens(t *testing.T) {
	terminal := testkit.Terminal{Host: testkit.NewPlace(t).Host}
	terminal.Serve(t, testkit.Doc(t, "docs/guides/join-tokens.md", "Give the server a key", 1)[0], "127.0.0.1:5002")
	token := strings.TrimSpace(terminal.Run(t, testkit.Doc(t, "docs/guides/join-tokens.md", "Sign a token", 1)[0]))
	// The call page sends this request when it opens the guide's link.
	info := terminal.Run(t, `curl -s -H "content-type: application/json" -d '{"invitation":"`+token+`"}' http://localhost:5002/call/info`)
	mustMatch(t, "the call page's request", info, `^{"data":.*"lesson-7"`)
}

func TestDocsWebinar(t *testing.T) {
	terminal := testkit.Terminal{Host: testkit.NewPlace(t).Host}
	terminal.Serve(t, "fjord", "127.0.0.1:5002")
	requests := strings.Join(testkit.Doc(t, "docs/guides/meeting.md", "Run a webinar", 3), "\n")
	mustMatch(t, "the peers", terminal.Run(t, requests+" && true"), `(?s)"identity":"speaker-1".*"hidden":true`)
}

func TestDocsWebhooks(t *testing.T) {
	terminal := testkit.Terminal{Host: testkit.NewPlace(t).Host}
	var received sync.Map // signatures by body
	backend := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received.Store(string(body), r.Header.Get("Webhook-Signature"))
	}))
	listen := net.Listen
	if terminal.Host != nil {
		listen = terminal.Host.Listen
	}
	listener, err := listen("tcp", "127.0.0.1:3000")
	if err != nil {
		t.Fatal(err)
	}
	_ = backend.Listener.Close()
	backend.Listener = listener
	backend.Start()
	t.Cleanup(backend.Close)

	createsRoom := func(t *testing.T, terminal testkit.Terminal) {
		t.Helper()
		received.Clear()
		terminal.Run(t, testkit.Doc(t, "docs/guides/webhooks.md", "Send notifications to your backend", 1)[0])
		testkit.Within(t, 10*time.Second, "a signed room_created arrives", func() bool {
			for body, signature := range received.Range {
				if text, _ := body.(string); strings.Contains(text, `"type":"room_created"`) && signature != "" {
					return true
				}
			}
			return false
		})
	}

	t.Run("fjord init", func(t *testing.T) {
		root, _ := terminal.ServeRecommended(t, testkit.Block(t, "docs/guides/webhooks.md", "Send notifications to your backend", "env"))
		createsRoom(t, root)
	})
	t.Run("development", func(t *testing.T) {
		terminal.Serve(t, testkit.Doc(t, "docs/guides/webhooks.md", "On your own computer", 1)[0], "127.0.0.1:5002")
		createsRoom(t, terminal)
	})
}

// The page shows the output for the service, whose file and start command differ from this test's.
func TestDocsInit(t *testing.T) {
	terminal := testkit.Terminal{Host: testkit.NewPlace(t).Host, Dir: t.TempDir()}
	command := testkit.Doc(t, "docs/start/install.md", "Write the settings", 1)[0]
	printed := terminal.Run(t, strings.Replace(command, "fjord init", "fjord init --env-file=fjord.env", 1))

	asHere := strings.NewReplacer(
		"/etc/fjord/fjord.env", "fjord.env",
		"…", terminal.Setting(t, "FJ_SERVER_API_TOKEN"),
		"systemctl enable fjord && systemctl restart fjord", "fjord --env-file fjord.env",
	)
	for line := range strings.Lines(asHere.Replace(testkit.Block(t, "docs/start/install.md", "Write the settings", "text"))) {
		if !strings.Contains(printed, line) {
			t.Errorf("the page shows %q, and the command prints:\n%s", line, printed)
		}
	}
}
