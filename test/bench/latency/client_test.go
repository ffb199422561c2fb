//go:build bench && linux

package latency

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// The page imports the clients from these paths.
const thisClient, releasedClient, liveKitClient = "/this.mjs", "/released.mjs", "/livekit.mjs"

func serveClients(t *testing.T, mux *http.ServeMux) {
	const bundle = "http/assets/client/fjord.js"
	root := testkit.Root(t)
	mux.HandleFunc("GET "+thisClient, func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, filepath.Join(root, bundle)) })
	mux.HandleFunc("GET "+releasedClient, func(w http.ResponseWriter, r *http.Request) {
		script, err := exec.CommandContext(r.Context(), "git", "-C", root, "show", testkit.Release+":"+bundle).Output()
		if err != nil {
			t.Error("read the released client from git:", err)
		}
		w.Header().Set("Content-Type", "text/javascript")
		_, _ = w.Write(script) // the page reports a failed import
	})
}

// ownClient compares Fjord's client with the released one on the same server, and with livekit-client on LiveKit.
func ownClient(t *trial) {
	const ownRow = "RTT 100 ms: first audio with this client, or LiveKit's own, ms"
	t.warmUp()
	t.browser.link.set(100, 0)
	defer t.browser.link.set(0, 0)
	if t.column.name == liveKit {
		t.put(clientDelay, ownRow, t.onPage(t.liveKitJob("firstAudio")).median(liveKitClient))
		return
	}
	result := t.onPage(t.fjordJob())
	t.put(clientDelay, ownRow, result.median(thisClient))
	t.put(untargeted, "RTT 100 ms: first audio with the released client, ms", result.median(releasedClient))
	t.blockUDP()
	result = t.onPage(t.fjordJob())
	current, released := result.median(thisClient), result.median(releasedClient)
	t.put(untargeted, "RTT 100 ms, no UDP: first audio with this client, ms", current)
	t.put(untargeted, "RTT 100 ms, no UDP: first audio with the released client, ms", released)
	t.put(clientShare, "RTT 100 ms, no UDP: this client's time, % of the released one's", 100*current/released)
}

// median is that of the rows with a name.
func (r pageResult) median(name string) float64 {
	var values []float64
	for _, row := range r.Rows {
		if row.Name == name {
			values = append(values, row.Value)
		}
	}
	return quantile(values, 0.5)
}

func (t *trial) fjordJob() pageJob {
	job := pageJob{Scenario: "firstAudio", Room: newName(), Clients: []string{thisClient, releasedClient}}
	t.post(0, "/room", testkit.Token, fmt.Sprintf(`{"roomId":%q}`, job.Room))
	for i := range 13 {
		job.Tickets = append(job.Tickets, ticket{"ws://" + t.node(i).Address, t.addPeer(job.Room, i)})
	}
	return job
}

// addPeer returns the token of a new Fishjam peer.
func (t *trial) addPeer(room string, node int) string {
	var added struct{ Data struct{ Token string } }
	response, _ := t.post(node, "/room/"+room+"/peer", testkit.Token, `{"type":"webrtc","options":{}}`)
	t.check(json.Unmarshal(response, &added))
	return added.Data.Token
}

// blockUDP drops the browser's datagrams until the trial ends. It drops them on arrival, so that the browser gets no error.
func (t *trial) blockUDP() {
	testkit.NeedTools(t, "nft")
	nft := func(command string) {
		out, err := exec.Command("nft", command).CombinedOutput()
		if err != nil {
			t.Fatalf("nft %s: %v\n%s", command, err, out)
		}
	}
	nft("table ip noudp { chain in { type filter hook input priority 0; ip saddr " + browserIP + " meta l4proto udp drop; }; }")
	t.Cleanup(func() { nft("delete table ip noudp") })
}
