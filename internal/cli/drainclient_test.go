package cli

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// fjord drain, taken back, and again.
func TestDrainByRequest(t *testing.T) {
	r := startServer(t, nil)
	r.ask(t, http.MethodPost, "/room", http.StatusCreated)
	r.drain(t, drainArgs{timeout: -1}, "Draining: 1 room, 0 peers left. The server ends after the last room. Idle rooms get 25s after the last call or component.\n")
	r.ask(t, http.MethodPost, "/room", http.StatusServiceUnavailable)
	r.drain(t, drainArgs{undo: true}, "The server takes new rooms again.\n")
	r.ask(t, http.MethodGet, "/readyz", http.StatusOK)
	r.drain(t, drainArgs{timeout: time.Millisecond}, // a second at least
		"Draining: 1 room, 0 peers left. The server ends after the last room. Rooms left after 1s are ended.\n")
	r.over(t)
}

func (r *running) drain(t *testing.T, d drainArgs, want string) {
	t.Helper()
	var out logtest.Buffer
	if err := d.ask(r.cfg, &out); err != nil || out.String() != want {
		t.Errorf("%+v: %v, printed %q", d, err, &out)
	}
}

// TestDrainStays: fjord drain --stay --wait shows what is left as that changes, and the
// server goes on without rooms until the drain is taken back.
func TestDrainStays(t *testing.T) {
	r := startServer(t, map[string]string{"FJ_WEBRTC_USED": "true"})
	r.ask(t, http.MethodPost, "/room", http.StatusCreated)
	for range 2 {
		r.send(t, http.MethodPost, "/room/mine/peer", `{"type":"webrtc","options":{}}`, http.StatusCreated)
	}
	r.send(t, http.MethodPost, "/room", `{"roomId":"other"}`, http.StatusCreated)
	var out logtest.Buffer
	done := make(chan error, 1)
	go func() { done <- drainArgs{stay: true, wait: true, timeout: 0}.ask(r.cfg, &out) }()
	printed := func(line string) {
		t.Helper()
		wait.For(t, "printed: "+line, func() bool { return strings.HasSuffix(out.String(), line+"\n") })
	}
	printed("Draining: 2 rooms, 2 peers left. The server stays up after the last room. Idle rooms get 25s after the last call or component.")
	r.ask(t, http.MethodDelete, "/room/other", http.StatusNoContent)
	printed("1 room, 2 peers left")
	r.ask(t, http.MethodDelete, "/room/mine", http.StatusNoContent)
	if err := <-done; err != nil {
		t.Error(err)
	}
	printed("Drained: no rooms left. The server stays up.")
	r.ask(t, http.MethodPost, "/room", http.StatusServiceUnavailable)
	r.drain(t, drainArgs{stay: true, wait: true}, "Drained: no rooms left. The server stays up.\n")
	r.drain(t, drainArgs{undo: true}, "The server takes new rooms again.\n")
	r.ask(t, http.MethodPost, "/room", http.StatusCreated)
	r.stop()
	r.over(t)
}

// TestDrainWaitsForTheEnd: of the server, and no longer than the drain goes on.
func TestDrainWaitsForTheEnd(t *testing.T) {
	r := startServer(t, nil)
	r.ask(t, http.MethodPost, "/room", http.StatusCreated)
	done := make(chan error, 1)
	go func() { done <- drainArgs{wait: true}.ask(r.cfg, &logtest.Buffer{}) }()
	wait.For(t, "draining", func() bool { return r.draining(t) })
	r.drain(t, drainArgs{undo: true}, "The server takes new rooms again.\n")
	if err := <-done; !errors.Is(err, errTakenBack) {
		t.Error("taken back:", err)
	}
	r.ask(t, http.MethodDelete, "/room/mine", http.StatusNoContent)
	var out logtest.Buffer
	go func() { done <- drainArgs{wait: true}.ask(r.cfg, &out) }()
	r.over(t)
	if err := <-done; err != nil || out.String() != "No rooms left. The server ends now.\nThe server has ended.\n" {
		t.Errorf("%v, printed %q", err, &out)
	}
}

func TestDrainInTheServersContainerNamesStay(t *testing.T) {
	for _, c := range []struct {
		flags        string
		image, names bool
	}{{"--wait", true, true}, {"--remove", true, true}, {"--wait --stay", true, false}, {"", true, false}, {"--wait", false, false}} {
		api := httptest.NewServer(http.NotFoundHandler()) // the advice precedes the request, after which the server may be gone
		env := map[string]string{"FJ_PORT": api.URL[strings.LastIndex(api.URL, ":")+1:]}
		if c.image {
			env["FJORD_DEFAULT_IP"] = "127.0.0.1"
		}
		var out strings.Builder
		dispatch(strings.Fields("fjord drain "+c.flags), call{stdout: &out, stderr: &out, sys: config.Env(env)})
		api.Close()
		if strings.Contains(out.String(), "add --stay") != c.names {
			t.Errorf("%+v: %s", c, &out)
		}
	}
}

func TestDrainCommandOfTheDashboardFindsItsNodeOrNone(t *testing.T) {
	epmd, servers := fmt.Sprint(mapper.Start(t).Port()), map[string]*running{}
	for _, name := range []string{"a", "b"} {
		servers[name] = startServer(t, map[string]string{"FJ_DIST_ENABLED": "true", "FJ_DIST_NODE_NAME": name + "@localhost", "FJ_DIST_EPMD": "external", "ERL_EPMD_PORT": epmd})
		defer servers[name].stop()
	}
	a, b := servers["a"], servers["b"]
	view, err := askView(t.Context(), b.cfg)
	if err != nil {
		t.Fatal(err)
	}

	ofA := toolLab{env: map[string]string{"FJ_PORT": fmt.Sprint(a.cfg.Port)}}
	status, _, stderr := ofA.fjord("drain", "--stay", "--node=b@localhost")
	if status != exitFailure || !strings.Contains(stderr, "is a@localhost, not b@localhost") {
		t.Errorf("status %d: %s", status, stderr)
	}
	status, _, stderr = ofA.fjord(strings.Fields("drain --stay " + view.Nodes[0].DrainFlags)...)
	if status != exitOK || a.draining(t) || !b.draining(t) {
		t.Errorf("%s: status %d: %s", view.Nodes[0].DrainFlags, status, stderr)
	}
}
