//go:build e2e

package e2e

import (
	"regexp"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

func TestDocsPeerTokens(t *testing.T) {
	terminal := testkit.Terminal{Host: testkit.NewPlace(t).Host}
	terminal.Serve(t, testkit.Doc(t, "docs/guides/peer-tokens.md", "Start a server", 1)[0], "127.0.0.1:5002")
	room := terminal.Run(t, testkit.Doc(t, "docs/guides/peer-tokens.md", "Create a room", 1)[0])
	mustMatch(t, "room", room, `"fishjam_address":"127\.0\.0\.1:5002".*"id":"demo"`)
	peer := terminal.Run(t, testkit.Doc(t, "docs/guides/peer-tokens.md", "Add a peer", 1)[0])
	mustMatch(t, "peer", peer, `"peer_websocket_url":"127\.0\.0\.1:5002/socket/peer/websocket","token":"[^"]+"`)

	// A page on another port of localhost can import the client only with CORS.
	module := regexp.MustCompile(`from "([^"]+)"`).FindStringSubmatch(testkit.Block(t, "docs/guides/peer-tokens.md", "Write the page", "html"))
	if module == nil {
		t.Fatal("the example imports nothing")
	}
	header := terminal.Run(t, `curl -s -D - -o /dev/null -H "origin: http://localhost:3000" `+module[1])
	mustMatch(t, "client", header, `(?is)^HTTP/1.1 200.*access-control-allow-origin: (\*|http://localhost:3000)`)

	lines := testkit.Doc(t, "docs/guides/peer-tokens.md", "Inspect and delete the room", 2)
	mustMatch(t, "peers", terminal.Run(t, lines[0]), `"status":"disconnected"`)
	terminal.Run(t, lines[1])
	mustMatch(t, "deleted room", terminal.Run(t, lines[0]), `"errors"`)
}
