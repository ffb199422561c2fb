package mixed

// The layouts of nodes that must behave alike, and a backend that uses any of them.

import (
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

type layout struct {
	name, routing string
	nodes         int
}

// layouts begins with the reference, a node without distribution.
func layouts() []layout {
	return []layout{
		{"plain", "off", 1}, {"one-spanning", "spanning", 1},
		{"off", "off", 2}, {"by-id", "by id", 2}, {"transparent", "transparent", 2}, {"spanning", "spanning", 2},
	}
}

func (l layout) spans() bool { return l.routing == "spanning" }

type layoutLab struct {
	*spanlab.Cluster
	layout

	t       *testing.T
	routes  *rand.Rand // chooses nodes
	clients []*layoutClient
	cursor  string // of GET /events
	hook    *hooks
}

func startLayout(t *testing.T, l layout, seed uint64) *layoutLab {
	t.Helper()
	lab := &layoutLab{layout: l, t: t, routes: rand.New(rand.NewPCG(seed, 0))}
	lab.Cluster = startSigningWith(t, l.nodes, l.routing, func(n *spanlab.Node) {
		n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_COMPONENTS_USED"] = t.TempDir(), "file"
		n.Env["FJ_DIST_NODES"] = strings.Join(strings.Fields(n.Env["FJ_DIST_NODES"])[:l.nodes], " ")
		n.Env["FJ_WEBHOOK_URL"], n.Env["FJ_WEBHOOK_FORMAT"] = "http://10.77.0.9:3000/hook", "protobuf"
		delete(n.Env, "FJ_PEER_HOST")
		if err := os.Mkdir(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "file_component_sources"), 0o750); err != nil {
			t.Fatal(err)
		}
		if l.spans() {
			n.Env["FJ_DIST_ENABLED"] = "true"
		}
	})
	socket, err := lab.Clients.Listen("tcp", lab.Clients.Addr()+":3000")
	if err != nil {
		t.Fatal(err)
	}
	lab.hook = webhooksAt(t, socket)
	return lab
}

func (l *layoutLab) anyNode() *spanlab.Node { return l.Nodes[l.routes.IntN(len(l.Nodes))] }

// serving lists the nodes that take requests about a room.
func (l *layoutLab) serving(room string) []*spanlab.Node {
	if l.routing == "off" && l.nodes > 1 {
		for _, n := range l.Nodes {
			if n.Status(http.MethodGet, "/room/"+room, "") == http.StatusOK {
				return []*spanlab.Node{n}
			}
		}
	}
	return l.Nodes
}

func (l *layoutLab) nodeFor(room string) *spanlab.Node {
	nodes := l.serving(room)
	return nodes[l.routes.IntN(len(nodes))]
}

// entryFor is where a client connects with a token of REST, or with a join token.
func (l *layoutLab) entryFor(a spanlab.Account) string {
	if address, _, _ := strings.Cut(a.URL, "/"); address != "" && !l.spans() {
		return address
	}
	return l.anyNode().Address
}

type layoutResponse struct {
	status        int
	body, warning string
}

func (r layoutResponse) ok() bool { return r.status < http.StatusBadRequest }

// into reads the data of a successful response.
func (r layoutResponse) into(data any) bool {
	return r.ok() && json.Unmarshal([]byte(r.body), &struct{ Data any }{data}) == nil
}

func (l *layoutLab) ask(n *spanlab.Node, method, path, body string) layoutResponse {
	l.t.Helper()
	request, err := http.NewRequestWithContext(l.t.Context(), method, n.API+path, strings.NewReader(body))
	if err != nil {
		l.t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+testkit.Token)
	request.Header.Set("Content-Type", "application/json")
	response, err := n.Client().Do(request)
	if err != nil {
		l.t.Fatalf("at %s: %v", n.Name, err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		l.t.Fatalf("%s %s at %s: %v", method, path, n.Name, err)
	}
	return layoutResponse{response.StatusCode, string(text), strings.Join(response.Header.Values("Warning"), "; ")}
}

type loggedEvent struct {
	Type string
	Data map[string]any
}

// newEvents reads the log since the last call. It leaves out call reports, which consist of measurements.
func (l *layoutLab) newEvents() (events []loggedEvent) {
	l.t.Helper()
	var page struct {
		Events []loggedEvent
		Cursor string
		More   bool
	}
	for page.More = true; page.More; l.cursor = page.Cursor {
		path := "/events"
		if page.Events = nil; l.cursor != "" {
			path += "?after=" + l.cursor
		}
		l.anyNode().Request(http.MethodGet, path, "", &page)
		events = append(events, page.Events...)
	}
	return slices.DeleteFunc(events, func(e loggedEvent) bool { return e.Type == "peer_report" })
}

// restartAll signals all nodes at once, and starts them again after the downtime. It does not wait for them.
func (l *layoutLab) restartAll(signal syscall.Signal, downtime time.Duration) {
	l.t.Helper()
	start := time.Now().Add(downtime)
	for _, n := range l.Nodes {
		n.Signal(l.t, signal)
	}
	for _, n := range l.Nodes {
		n.WaitExit(l.t, time.Until(start))
	}
	time.Sleep(time.Until(start))
	for _, n := range l.Nodes {
		n.Launch()
	}
}
