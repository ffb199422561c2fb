//go:build e2e && bench

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

// TestBenchCaptions measures the time from an agent's write until the call page on another node has
// the text. Each caption's text is the time at which it was sent, by the clock that both share.
func TestBenchCaptions(t *testing.T) {
	const count, target = 200, 50.0
	c := spanlab.StartN(t, 2, map[string]string{"FJ_PEER_HOST": ""})
	room, first, second, _ := c.Room("")
	defer first.Status(http.MethodDelete, "/room/"+room, "")
	ana := c.Join(first, room, spanlab.Audio("mic"))
	_, token := agentlab.Add(t, first.Fjord, room, `{}`)
	bot := agentlab.Connect(t, first.Fjord, token)

	ben := readCaptions(t, c, second, room)
	ben.do("evaluate", map[string]any{"code": `(() => {
		const region = document.querySelector("#captions"), delays = (globalThis.delays = new Map());
		new MutationObserver(() => {
			for (const { textContent } of region.querySelectorAll(".text")) delays.has(textContent) || delays.set(textContent, Date.now() - textContent);
		}).observe(region, { subtree: true, childList: true, characterData: true });
	})()`}, nil)
	for n := range count {
		time.Sleep(100 * time.Millisecond)
		now := strconv.FormatInt(time.Now().UnixMilli(), 10)
		bot.Send(agentlab.Caption(&pb.AgentRequest_Caption{Id: strconv.Itoa(n / 10), PeerId: ana.Peer.ID, TrackId: "mic", Text: now, Final: n%10 == 9}))
	}
	ben.until("has all captions", fmt.Sprint("delays.size === ", count))

	var delays []float64
	ben.do("evaluate", map[string]any{"code": `[...delays.values()]`}, &delays)
	slices.Sort(delays)
	t.Logf("from the agent to the page: median %.0f ms, 99th percentile %.0f ms (target: under %.0f ms)", delays[count/2], delays[count*99/100-1], target)
	if delays[count/2] >= target {
		t.Error("the median misses the target")
	}
}
