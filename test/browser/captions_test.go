//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// readCaptions opens the call page at a node, and turns captions on once the room has an agent.
func readCaptions(t *testing.T, c *spanlab.Cluster, at *spanlab.Node, room string) *visitor {
	t.Helper()
	var invitation struct{ URL string }
	at.Request(http.MethodPost, "/room/"+room+"/invitation", "", &invitation)
	_, path, _ := strings.Cut(strings.TrimPrefix(invitation.URL, "http://"), "/")

	ben := &visitor{openOn(t, "chromium", c.Clients, "http://"+at.Address+"/"+path), "Ben"}
	ben.join("")
	ben.until("captions are offered", `document.querySelector("#show-captions").checkVisibility()`)
	ben.do("evaluate", map[string]any{"code": `document.querySelector("#show-captions").click()`}, nil)
	return ben
}

func TestCaptionsOfTheExample(t *testing.T) {
	testkit.NeedTools(t, "pocketsphinx_continuous")
	commands, want := testkit.Doc(t, "examples/agent/README.md", "Captions", 1), []string{"npm run captions -- ROOM_ID"}
	if !slices.Equal(commands, want) {
		t.Fatalf("the README's commands are %q; this test runs others", commands)
	}
	grammar := filepath.Join(t.TempDir(), "words.gram")
	err := os.WriteFile(grammar, []byte("#JSGF V1.0; grammar words; public <words> = (good | morning | everyone | thank | you | very | much | see | tomorrow)+;"), 0o600)
	if err != nil {
		t.Fatal(err)
	}

	c := spanlab.StartN(t, 2, map[string]string{"FJ_PEER_HOST": ""})
	room, first, second, _ := c.Room("")
	defer first.Status(http.MethodDelete, "/room/"+room, "") // spares the nodes a drain
	example := agentlab.StartSDK(t, c.Clients, "http://"+first.Address, "examples/agent/captions.js", room, "-jsgf", grammar)

	// Ana repeats a sentence, with pauses.
	var speech atomic.Pointer[[][]byte]
	say := func(text string) {
		speech.Store(new(append(make(sounds.Clip, sounds.Rate), sounds.Speech(t, "en-us", text, 26)...).Opus(t)))
	}
	say("see you tomorrow")
	var ana spanlab.Account
	first.Request(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc","options":{"attributes":{"name":"Ana"}}}`, &ana)
	c.Rejoin(first, ana, &sfupeer.Source{ID: "mic", Kind: "audio", Codec: "opus", Payload: func(frame int) []byte {
		packets := *speech.Load()
		return packets[frame%len(packets)]
	}})

	example.WaitLog(t, agentlab.Limit, "is in room")
	ben := readCaptions(t, c, second, room)
	reads := func(text string) {
		t.Helper()
		ben.until("reads "+text, fmt.Sprintf(`[...document.querySelectorAll("#captions p")].some((p) =>
			p.checkVisibility() && p.querySelector("bdi").textContent === "Ana" && p.querySelector(".text").textContent.includes(%q))`, text))
	}
	peersAt := func(n *spanlab.Node) (count int) {
		for _, node := range first.Seats(room) {
			if node == n.Name {
				count++
			}
		}
		return count
	}
	reads("see you tomorrow")
	if peersAt(first) != 2 || peersAt(second) != 1 {
		t.Fatalf("Ben must be alone on his node: %v", first.Seats(room))
	}

	second.BeginMoves()
	testkit.Within(t, 2*spanlab.Limit, "Ben moves", paced(func() bool { return peersAt(first) == 3 }))
	say("thank you very much")
	reads("thank you very much")
}
