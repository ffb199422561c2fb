//go:build e2e

package panics

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/panics"
	"github.com/fjord-media/fjord/internal/testkit/panics/point"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const liveKitSecret = "0123456789abcdef0123456789abcdef"

// lab is a cluster of instrumented servers, with a backend that receives their webhooks.
type lab struct {
	*spanlab.Cluster
	t        *testing.T
	controls map[*spanlab.Node]*panics.Control
	spanning bool
	standing *call       // lasts across panics, so that periodic work has something to do
	backend  string      // its URL
	refuses  atomic.Bool // it responds with 503 at the path /down
	rooms    int         // that have been named

	mu       sync.Mutex
	webhooks map[string]bool // by room and type
}

func startLab(t *testing.T, program *panics.Program, nodes int, routing string) *lab {
	t.Helper()
	l := &lab{Cluster: spanlab.New(t), t: t, controls: map[*spanlab.Node]*panics.Control{}, spanning: routing == "spanning", webhooks: map[string]bool{}}
	backend := l.startBackend()
	l.backend = backend
	var names []string
	for range nodes {
		control := program.NewControl(t)
		n := l.AddNode(map[string]string{
			point.Variable: control.Path, "FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_PEER_HOST": "", "FJ_ROOM_ROUTING": routing,
			"FJ_RPC_TIMEOUT":     "2s", // with the default, a busy machine causes a 503
			"FJ_COMPONENTS_USED": "sip recording", "FJ_SIP_DIAL_IN": "true", "FJ_RTMP_PORT": "1935", "FJ_WEBRTC_TURN_TCP_PORT": "3478",
			"FJ_DIST_MIN_PORT": "9000", "FJ_DIST_MAX_PORT": "9000", "FJ_LIVEKIT_KEYS": "key: " + liveKitSecret,
			"FJ_WEBHOOK_URL": backend, "FJ_WEBHOOK_FORMAT": "json", "FJ_WEBHOOK_TOPICS": "recording report",
			"FJ_LIVEKIT_WEBHOOK_URL": backend + "/livekit", "FJ_WEBHOOK_ALLOW": l.Clients.Addr(),
		})
		n.Binary, l.controls[n], names = program.Binary, control, append(names, n.Name)
	}
	for _, n := range l.Nodes {
		n.Env["FJ_DIST_NODES"] = strings.Join(names, " ")
		n.Start()
	}
	l.awaitCluster()
	t.Cleanup(func() { l.standing.leave() })
	return l
}

func (l *lab) startBackend() (url string) {
	listener, err := l.Clients.Listen("tcp", l.Clients.Addr()+":0")
	if err != nil {
		l.t.Fatal(err)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/down" && l.refuses.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		var e struct {
			Type string
			Data struct{ RoomID string }
		}
		if json.NewDecoder(r.Body).Decode(&e) == nil {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.webhooks[e.Data.RoomID+" "+e.Type] = true
		}
	})}}
	server.Start()
	l.t.Cleanup(server.Close)
	return server.URL
}

func (l *lab) awaitWebhook(ctx context.Context, room, kind string) error {
	return await(ctx, "the webhook "+kind, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.webhooks[room+" "+kind]
	})
}

func (l *lab) awaitCluster() {
	l.t.Helper()
	testkit.Within(l.t, 3*spanlab.Limit, "all nodes are ready", func() bool {
		for _, n := range l.Nodes {
			if !n.Ready() || n.NodesInCluster() != len(l.Nodes) {
				return false
			}
		}
		return true
	})
	if l.spanning {
		l.WaitTrunks(3 * spanlab.Limit)
	}
}

// from returns all nodes, beginning with one.
func (l *lab) from(n *spanlab.Node) []*spanlab.Node {
	return append([]*spanlab.Node{n}, l.Others(n)...)
}

// keepCall replaces the standing call if a panic has ended it.
func (l *lab) keepCall() {
	l.t.Helper()
	for began := time.Now(); ; {
		ctx, cancel := context.WithTimeout(l.t.Context(), 3*time.Second)
		err := l.standing.flows(ctx)
		cancel()
		if err == nil {
			return
		}
		if time.Since(began) > 3*spanlab.Limit {
			l.t.Fatalf("the standing call: %v", err)
		}
		l.standing.leave()
		ctx, cancel = context.WithTimeout(l.t.Context(), spanlab.Limit)
		l.standing, _ = l.startCall(ctx, l.Nodes) // flows reports what is missing
		cancel()
	}
}

// stop checks that no earlier panic has left anything for which a graceful shutdown would wait.
func (l *lab) stop() {
	l.t.Helper()
	l.standing.leave()
	for _, n := range l.Nodes {
		l.controls[n].Reset()
		n.Signal(l.t, syscall.SIGTERM)
		if code := n.WaitExit(l.t, 3*spanlab.Limit); code != 0 {
			l.t.Errorf("%s has exited with %d after SIGTERM", n.Name, code)
		}
	}
}

// request sends one that must succeed, and reads the data of its response unless into is nil.
func request(ctx context.Context, n *spanlab.Node, method, path, body string, into any) error {
	r, err := http.NewRequestWithContext(ctx, method, n.API+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+testkit.Token)
	r.Header.Set("Content-Type", "application/json")
	response, err := n.Client().Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s %s at %s: %s", method, path, n.Name, response.Status)
	}
	if into == nil {
		return nil
	}
	return json.NewDecoder(response.Body).Decode(&struct{ Data any }{into})
}

func await(ctx context.Context, what string, met func() bool) error {
	for !met() {
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w", what, context.Cause(ctx))
		case <-time.After(10 * time.Millisecond):
		}
	}
	return nil
}
