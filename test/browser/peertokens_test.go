//go:build e2e

package browser

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestPeerTokensPage follows the guide to peer tokens: two tabs of its page show each other's video.
func TestPeerTokensPage(t *testing.T) {
	overlap(t, heavy)
	testkit.NeedTools(t, "python3")
	host := testkit.NewLab(t).AddHost("10.77.0.1/24")
	host.Run("ip", "route", "add", "default", "dev", "eth0") // browsers look for one
	terminal := testkit.Terminal{Host: host, Dir: t.TempDir()}
	terminal.Serve(t, testkit.Doc(t, "docs/guides/peer-tokens.md", "Start a server", 1)[0], "127.0.0.1:5002")
	terminal.Run(t, testkit.Doc(t, "docs/guides/peer-tokens.md", "Create a room", 1)[0])
	page := testkit.Block(t, "docs/guides/peer-tokens.md", "Write the page", "html")
	if err := os.WriteFile(filepath.Join(terminal.Dir, "index.html"), []byte(page), 0o600); err != nil {
		t.Fatal(err)
	}
	terminal.Serve(t, testkit.Doc(t, "docs/guides/peer-tokens.md", "Join the call", 1)[0], "127.0.0.1:3000")

	first := openOn(t, "chromium", host, "http://localhost:3000")
	tabs := []*dashboard{first, first.another("http://localhost:3000")}
	for _, tab := range tabs {
		var added struct{ Data struct{ Token string } }
		response := terminal.Run(t, testkit.Doc(t, "docs/guides/peer-tokens.md", "Add a peer", 1)[0]+" --silent")
		if err := json.Unmarshal([]byte(response), &added); err != nil {
			t.Fatalf("%v: %s", err, response)
		}
		tab.do("fill", map[string]any{"selector": "#token", "text": added.Data.Token}, nil)
		tab.click("Join")
		tab.says("#status", "You are in the call.")
	}
	playEachOther(t, tabs)

	terminal.Run(t, testkit.Doc(t, "docs/guides/peer-tokens.md", "Inspect and delete the room", 2)[1])
	for _, tab := range tabs {
		tab.says("#status", "This call has ended.")
	}
}
