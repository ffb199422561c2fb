//go:build e2e

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestDocsFirstApp follows the guide as far as it needs no browser.
func TestDocsFirstApp(t *testing.T) {
	testkit.NeedTools(t, "node")
	terminal := testkit.Terminal{Host: testkit.NewLab(t).AddHost("192.0.2.1/24"), Dir: t.TempDir()}
	start := testkit.Doc(t, "docs/start/first-app.md", "Start a server", 2)
	const url = "https://192.0.2.1" // root gets port 443
	mustMatch(t, "fjord init", terminal.Run(t, start[0]), regexp.QuoteMeta(url+"/dashboard"))
	terminal.Serve(t, start[1], "192.0.2.1:443")
	backend := testkit.Block(t, "docs/start/first-app.md", "Write the backend", "js")
	if err := os.WriteFile(filepath.Join(terminal.Dir, "server.mjs"), []byte(backend), 0o600); err != nil {
		t.Fatal(err)
	}
	command := testkit.Doc(t, "docs/start/first-app.md", "Join the call", 1)[0]
	terminal.Serve(t, strings.Replace(command, "https://192.0.2.1:8443", url, 1), "127.0.0.1:3000")

	var given struct{ URL, Token string }
	response := terminal.Run(t, "curl -s -X POST http://127.0.0.1:3000/token")
	if err := json.Unmarshal([]byte(response), &given); err != nil || given.URL != url {
		t.Fatalf("%v: %s", err, response)
	}
	// The call page sends this request to verify a join token.
	info := terminal.Run(t, `curl -sk --noproxy '*' -H "content-type: application/json" -d '{"invitation":"`+given.Token+`"}' `+url+"/call/info")
	mustMatch(t, "the token", info, `^{"data":.*"demo"`)

	// A page on another origin can import the client only with CORS.
	header := terminal.Run(t, `curl -sk --noproxy '*' --http1.1 -D - -o /dev/null -H "origin: http://localhost:3000" `+url+"/client.js")
	mustMatch(t, "client", header, `(?is)^HTTP/1.1 200.*access-control-allow-origin: (\*|http://localhost:3000)`)
}
