//go:build e2e

package browser

import (
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// workerLimit allows for the three processes that a worker starts, and for its backoff.
const workerLimit = time.Minute

// lkAgentExample is a copy of examples/livekit-agent, with the pinned packages in place of npm install.
func lkAgentExample(t *testing.T) string {
	t.Helper()
	if commands := testkit.Doc(t, "examples/livekit-agent/README.md", "livekit-agent", 2); !slices.Equal(commands, []string{"npm install", "npm start"}) {
		t.Fatalf("the example's commands are %q", commands)
	}
	read := func(path string) []byte {
		text, err := os.ReadFile(filepath.Join(testkit.Root(t), path))
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	folder, manifest := t.TempDir(), read("examples/livekit-agent/package.json")
	var versions struct{ Dependencies, DevDependencies map[string]string }
	if err := errors.Join(
		json.Unmarshal(manifest, &versions), json.Unmarshal(read("test/livekit/package.json"), &versions),
		os.WriteFile(filepath.Join(folder, "package.json"), manifest, 0o600),
		os.WriteFile(filepath.Join(folder, "echo.js"), read("examples/livekit-agent/echo.js"), 0o600),
		os.Symlink(filepath.Join(lkModules(t), "node_modules"), filepath.Join(folder, "node_modules")),
	); err != nil {
		t.Fatal(err)
	}
	for name, version := range versions.Dependencies {
		if versions.DevDependencies[name] != version {
			t.Errorf("the example uses %s %s, which is not the tested version", name, version)
		}
	}
	return folder
}

// startWorker returns when the worker in a folder has registered. to is the address of each of its websockets.
func (l *lkLab) startWorker(t *testing.T, folder string, to func() string, env ...string) *testkit.Process {
	t.Helper()
	url := "ws://" + l.forward(t, l.Clients.Addr()+":0", to).address()
	worker := testkit.Start(t, testkit.Command{
		Name: "worker", Path: "npm", Args: []string{"start"}, Dir: folder, Host: l.host, Group: true,
		Env: append(env, "LIVEKIT_URL="+url, "LIVEKIT_API_KEY="+lkKey, "LIVEKIT_API_SECRET="+lkSecret, "npm_config_update_notifier=false"),
	})
	t.Cleanup(func() {
		if !worker.Exited() {
			worker.Kill(t) // spares it a drain
		}
	})
	worker.WaitLog(t, workerLimit, "registered worker")
	return worker
}

// dispatchService calls a method of AgentDispatchService for l.room.
func (l *lkLab) dispatchService(t *testing.T, at *spanlab.Node, method string, request map[string]string, response any) {
	t.Helper()
	request["room"] = l.room
	body, _ := json.Marshal(request)
	token := lkToken("", "", map[string]any{"video": map[string]any{"roomAdmin": true, "room": l.room}})
	status, text, err := at.As(token).Do(http.MethodPost, "/twirp/livekit.AgentDispatchService/"+method, string(body))
	if err != nil || status != http.StatusOK || json.Unmarshal([]byte(text), response) != nil {
		t.Fatalf("%s: %d %s, %v", method, status, text, err)
	}
}

// hearsAgent returns the identity of the only other participant, which must be the example.
func (p *lkPeer) hearsAgent(own lkMedia) string {
	p.t.Helper()
	testkit.Within(p.t, workerLimit, "an agent joins", paced(func() bool { return len(p.look().Participants) > 0 }))
	own.from = p.until("sees one agent", func(v lkView) bool { return len(v.Participants) == 1 }).Participants[0]
	p.decodes(own)
	if got := p.rpc(own.from, "hello", ""); !strings.HasSuffix(got, ", "+p.name) {
		p.t.Errorf("the agent responds %q", got)
	}
	return own.from
}

//fjord:soak a worker starts three processes
func TestLiveKitAgentHasOneJobOnAnotherNode(t *testing.T) {
	overlap(t, heavy)
	l := startLiveKit(t, lkSetup{nodes: 2})
	first, second := l.node(0), l.node(1)
	var registered atomic.Bool
	worker := l.startWorker(t, lkAgentExample(t), func() string {
		if registered.Load() {
			return second.Address
		}
		return first.Address
	})
	if registered.Store(true); first != second { // the room must not be on the worker's node
		second.Request(http.MethodPost, "/cluster/nodes/"+first.Name+"/cordon", "", nil)
	}
	ana := l.join(t, lkNode, "ana", lkJoin{at: second})
	voice := ana.microphone()
	if ana.hearsAgent(voice); first != second {
		first.Terminate()
		testkit.Within(t, workerLimit, "the worker reconnects", paced(func() bool { return second.Metric("fjord_livekit_agent_workers") == 1 }))
		ana.hearsAgent(voice)
	}

	var list struct {
		Dispatches []struct {
			ID    string
			State struct{ Jobs []any }
		} `json:"agent_dispatches"`
	}
	if l.dispatchService(t, second, "ListDispatch", map[string]string{}, &list); len(list.Dispatches) != 1 || len(list.Dispatches[0].State.Jobs) != 1 {
		t.Fatalf("expected one dispatch with one job: %+v", list)
	}
	l.dispatchService(t, second, "DeleteDispatch", map[string]string{"dispatch_id": list.Dispatches[0].ID}, new(any))
	ana.until("sees the agent leave", func(v lkView) bool { return len(v.Participants) == 0 })
	if offers := worker.Matches("received job request"); len(offers) != 1 {
		t.Errorf("the worker was offered %d jobs", len(offers))
	}
}
