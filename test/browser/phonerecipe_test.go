//go:build e2e

package browser

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestDocsFromAPhone follows the guide, and then uses the dashboard and the call page from another machine.
func TestDocsFromAPhone(t *testing.T) {
	overlap(t, light)
	lab := testkit.NewLab(t)
	computer, phone := lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.2/24")
	terminal := testkit.Terminal{Host: computer, Dir: t.TempDir()}
	start := testkit.Doc(t, "docs/start/install.md", "Try it from your phone", 2)
	terminal.Run(t, start[0])
	terminal.Serve(t, start[1], "192.0.2.1:443").WaitLog(t, 5*time.Second, "https://192.0.2.1/dashboard")
	printed := terminal.Run(t, testkit.Doc(t, "docs/start/install.md", "Join from the phone", 1)[0])
	links := regexp.MustCompile(`https://192\.0\.2\.1/call#\S+`).FindAllString(printed, -1)
	if len(links) != 2 {
		t.Fatal(printed)
	}

	board := openOn(t, "chromium", phone, "https://192.0.2.1/dashboard")
	ana, ben := board.visit("Ana", links[0], 390, 664), board.visit("Ben", links[1], 800, 600)
	ana.join("camera")
	ben.join("")
	ben.sees("Ana")
	ana.close()
	ben.close()

	board.fill(strings.TrimSpace(terminal.Run(t, "sed -n s/FJ_SERVER_API_TOKEN=//p phone.env")))
	board.part("rooms")
	terminal.Run(t, "fjord api --env-file phone.env DELETE /room/trial")
	terminal.Run(t, `fjord api --env-file phone.env POST /room '{"roomId":"stage","peerlessPurgeTimeout":600}'`)
	board.says("#rooms", "stage")
	board.click("Make a stream key")
	board.says("#warned", "Warning: The key ends when a timeout")
	board.says("#encoder[open]", "WHIP server")
	board.shoot("stream-key", 390, 844, "light")
	var status int
	board.do("evaluate", map[string]any{"code": `fetch(document.querySelector("#whip-url").value,
		{ headers: { Authorization: "Bearer " + document.querySelector("#stream-key").value } }).then((r) => r.status)`}, &status)
	if status != 204 {
		t.Errorf("the dashboard's URL and key get %d", status)
	}
	board.do("evaluate", map[string]any{"code": `fetch(document.querySelector("#whip-url").value.replace("/whip/", "/whep/"), { method: "POST", body: "v=0",
		headers: { Authorization: "Bearer " + document.querySelector("#stream-key").value, "Content-Type": "application/sdp" } }).then((r) => r.status)`}, &status)
	if status != 403 {
		t.Errorf("the dashboard's key gets %d from WHEP", status)
	}
	board.do("evaluate", map[string]any{"code": `void (Clipboard.prototype.writeText = () => Promise.reject(), document.execCommand = () => false)`}, nil)
	board.click("Copy the key")
	board.says("#key-copied", "Select the key and copy it")
}
