//go:build e2e && bench

package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/cli/loadtest"
	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
)

// quietCrowd spreads a meeting over nodes. Only its speakers keep sending, and it receives no media.
type quietCrowd struct {
	loadtest.Fjord
	nodes  []*testkit.Fjord
	room   string
	joined atomic.Int64
}

func (c *quietCrowd) Join(ctx context.Context, p loadtest.Person) (func(), error) {
	node := c.nodes[int(c.joined.Add(1))%len(c.nodes)]
	var added struct{ Data struct{ Token string } }
	_, body, err := node.Do(http.MethodPost, "/room/"+c.room+"/peer", `{"type":"webrtc","permissions":{"subscribe":false}}`)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal([]byte(body), &added); err != nil {
		return nil, err
	}
	s, err := mediaclient.Enter(node.API, added.Data.Token, p.Client, nil)
	if err != nil {
		return nil, err
	}
	microphone := p.Sources[0]
	if microphone.Interval != 0 {
		microphone.Interval = time.Minute
	}
	if err := s.Publish(microphone); err != nil {
		return nil, err
	}
	return s.Leave, s.Await(ctx, s.Connected)
}

// cpuMs is the CPU time of all nodes in a window that starts with an action.
func (c *quietCrowd) cpuMs(t *testing.T, action func()) float64 {
	read := func() (ms float64) {
		for _, node := range c.nodes {
			var used unix.Timespec
			if err := unix.ClockGettime(int32(^node.Pid<<3|2), &used); err != nil { // the id of a process's CPU clock
				t.Fatal(err)
			}
			ms += float64(used.Nano()) / 1e6
		}
		return ms
	}
	before, end := read(), time.Now().Add(2*time.Second)
	action()
	time.Sleep(time.Until(end))
	return read() - before
}

const (
	clickToAudio = `(async () => {
		globalThis.call = fjordPage.call;
		const start = performance.now();
		document.querySelector("#listen").click();
		const plays = () => call.endpoint.negotiation?.connection.getReceivers().some((r) => r.getSynchronizationSources().length);
		while (!plays()) {
			if (performance.now() - start > 20000) throw new Error("no audio: " + call.endpoint.negotiation?.connection.connectionState + ", slots: " + call.endpoint.pool.slots.size);
			await new Promise((done) => setTimeout(done, 5));
		}
		return performance.now() - start;
	})()`
	rosterChange = `(async () => {
		document.querySelector("#show-participants").click();
		const times = [];
		for (let i = 0; i < 21; i++) {
			await new Promise((done) => setTimeout(done, 20));
			const start = performance.now(), drawn = new Promise((done) => call.once("changed", done));
			call.endpoint.receive({ type: "roster", data: { endpoints: [{ id: "x", type: "webrtc", metadata: { name: "x" + i, hand: 1 } }] } });
			await drawn;
			document.body.offsetHeight;
			times.push(performance.now() - start);
		}
		call.leave();
		return times.sort((a, b) => a - b)[10];
	})()`
)

// TestBenchRoster measures a join of the call page among 25 and 1,000 participants.
func TestBenchRoster(t *testing.T) {
	for _, count := range []int{1, 3} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			c, crowd := testkit.NewCluster(t), &quietCrowd{}
			c.Env["FJ_WEBRTC_TURN_IP"], c.Env["FJ_WEBRTC_TURN_LISTEN_IP"], c.Env["FJ_LOG_LEVEL"] = "127.0.0.1", "127.0.0.1", "warning"
			if count > 1 {
				c.Env["FJ_ROOM_ROUTING"] = "spanning"
			}
			for _, name := range []string{"a", "b", "c"}[:count] {
				crowd.nodes = append(crowd.nodes, c.Node(t, name+"@localhost", "FJ_DIST_NODES", "a@localhost", "FJ_REGION", name).WaitUp(t))
			}
			testkit.WaitMesh(t, 10*time.Second, crowd.nodes...)
			var url string
			crowd.room, url = callLink(t, crowd.nodes[0], `{}`, `{}`)
			browser := openDashboard(t, "about:blank")
			m := loadtest.NewMeeting(t.Context(), crowd, loadtest.MeetingOptions{Passive: true})
			defer m.End()
			for _, size := range []int{25, 1000} {
				if err := m.Grow(t.Context(), size-1); err != nil {
					t.Fatal(err)
				}
				var audio, server, change [5]float64
				for i := range audio {
					v := browser.visit("Ana", url, 1280, 800)
					v.says("#listen", "Join")
					time.Sleep(time.Second) // until the last leave is in the roster
					idle := crowd.cpuMs(t, func() {})
					server[i] = crowd.cpuMs(t, func() { v.do("evaluate", map[string]any{"code": clickToAudio}, &audio[i]) }) - idle
					v.until("the roster is complete", fmt.Sprint("call.getParticipants().length >= ", size-1))
					v.do("evaluate", map[string]any{"code": rosterChange}, &change[i])
					v.close()
				}
				sorted := func(ms [5]float64) []float64 { return slices.Sorted(slices.Values(ms[:])) }
				fmt.Printf("%d nodes, %d participants, in ms: first audio %.0f, server CPU %.0f, roster change %.1f\n",
					count, size, sorted(audio), sorted(server), sorted(change))
			}
		})
	}
}
