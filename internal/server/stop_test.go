package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// running is a server in this process.
type running struct {
	*server
	stop, hurry func()
	ended       chan error // of wait
	heard       func(room.ID) []string
	logged      *logtest.Buffer
}

// startServer starts a standalone server with further variables.
func startServer(t *testing.T, env map[string]string) *running {
	t.Helper()
	vars := map[string]string{"FJ_PORT": testkit.FreePortText(t), "FJ_METRICS_PORT": testkit.FreePortText(t), "FJ_WEBRTC_USED": "false"}
	maps.Copy(vars, env)
	sys := config.Env(vars)
	dir := t.TempDir()
	sys.Getwd = func() (string, error) { return dir, nil }
	cfg, _, err := config.Load(sys, nil)
	if err != nil {
		t.Fatal(err)
	}
	logged := &logtest.Buffer{}
	log, err := logx.New(logx.Options{Writer: logged, Level: cfg.LogLevel})
	if err != nil {
		t.Fatal(err)
	}
	r := &running{server: &server{cfg: cfg, log: log, main: log.Slog("main")}, ended: make(chan error, 1), logged: logged}
	if err := r.start(testkit.Context(t)); err != nil {
		t.Fatal(errors.Join(err, r.server.stop(t.Context())))
	}
	r.listen()
	stop, stopNow := context.WithCancel(t.Context())
	hurry, hurryNow := context.WithCancel(t.Context())
	r.stop, r.hurry = stopNow, hurryNow
	go func() { r.ended <- r.wait(Shutdown{Graceful: stop, Force: hurry}) }()
	return r
}

// listen keeps the events of rooms.
func (r *running) listen() {
	var mu sync.Mutex
	events := map[room.ID][]string{}
	r.bus.Subscribe(func(n cluster.Notification) {
		if n.Event == nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		id := n.Event.Room()
		switch n.Event.(type) {
		case room.RoomDeleted:
			events[id] = append(events[id], "deleted")
		case room.RoomCrashed:
			events[id] = append(events[id], "crashed")
		}
	})
	r.heard = func(id room.ID) []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(events[id])
	}
}

func (r *running) ask(t *testing.T, method, path string, want int) string {
	t.Helper()
	if method == http.MethodPost && path == "/room" {
		return r.send(t, method, path, `{"roomId":"mine"}`, want)
	}
	return r.send(t, method, path, "", want)
}

func (r *running) send(t *testing.T, method, path, body string, want int) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, fmt.Sprintf("http://127.0.0.1:%d%s", r.cfg.Port, path), strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+string(r.cfg.ServerAPIToken))
	request.Header.Set("Content-Type", "application/json")
	response, err := testkit.Reach("").Client().Transport.RoundTrip(request)
	if err != nil {
		t.Fatalf("%s %s: %v", method, path, err)
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != want {
		t.Errorf("%s %s: status %d, want %d: %s, %v", method, path, response.StatusCode, want, answer, err)
	}
	return string(answer)
}

// over waits for the end of wait and stops the server, as serve does.
func (r *running) over(t *testing.T) {
	t.Helper()
	select {
	case err := <-r.ended:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(wait.Timeout):
		t.Error("goes on")
	}
	if err := r.server.stop(t.Context()); err != nil {
		t.Error(err)
	}
}

// A signal stores the rooms, and does not wait for one whose clients would return.
func TestSignalStoresRooms(t *testing.T) {
	for _, timeout := range []string{"0", "1h"} {
		env := map[string]string{"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_DRAIN_TIMEOUT": timeout}
		r := startServer(t, env)
		r.ask(t, http.MethodPost, "/room", http.StatusCreated)
		r.stop()
		r.over(t)

		r = startServer(t, env)
		r.ask(t, http.MethodGet, "/room/mine", http.StatusOK)
		r.stop()
		r.over(t)
	}
}

// If the disk does not return, a signal ends the rooms at once, as crashed.
func TestSignalCutsRooms(t *testing.T) {
	r := startServer(t, map[string]string{"FJ_RESTART_IN_PLACE": "false"})
	r.ask(t, http.MethodPost, "/room", http.StatusCreated)
	r.stop()
	r.over(t)
	if got := r.heard("mine"); !slices.Equal(got, []string{"crashed"}) {
		t.Errorf("heard %q", got)
	}
}

// With FJ_DRAIN_TIMEOUT a signal waits for the rooms and takes no new ones.
func TestSignalDrains(t *testing.T) {
	r := startServer(t, map[string]string{"FJ_DRAIN_TIMEOUT": "1h", "FJ_RESTART_IN_PLACE": "false"})
	r.ask(t, http.MethodPost, "/room", http.StatusCreated)
	r.stop()
	wait.For(t, "draining", func() bool { return r.rooms.Draining() })
	r.ask(t, http.MethodPost, "/room", http.StatusServiceUnavailable)
	if text := r.ask(t, http.MethodGet, "/readyz", http.StatusServiceUnavailable); !strings.Contains(text, "takes no new rooms") {
		t.Errorf("not ready: %q", text)
	}
	r.ask(t, http.MethodGet, "/room/mine", http.StatusOK)
	r.ask(t, http.MethodDelete, "/drain", http.StatusConflict)
	r.ask(t, http.MethodDelete, "/room/mine", http.StatusNoContent)
	r.over(t)
	if got := r.heard("mine"); !slices.Equal(got, []string{"deleted"}) {
		t.Errorf("heard %q", got)
	}
}

// A second signal ends the rooms that are left, properly.
func TestSecondSignalEndsADrain(t *testing.T) {
	r := startServer(t, map[string]string{"FJ_DRAIN_TIMEOUT": "1h", "FJ_RESTART_IN_PLACE": "false"})
	r.ask(t, http.MethodPost, "/room", http.StatusCreated)
	r.stop()
	wait.For(t, "draining", func() bool { return r.rooms.Draining() })
	r.hurry()
	r.over(t)
	if got := r.heard("mine"); !slices.Equal(got, []string{"deleted"}) {
		t.Errorf("heard %q", got)
	}
}

func TestDrainPromisesOnlyStoredRoomsToReturn(t *testing.T) {
	for inPlace, want := range map[string]bool{"true": true, "false": false} {
		r := startServer(t, map[string]string{"FJ_DRAIN_TIMEOUT": "1h", "FJ_RESTART_IN_PLACE": inPlace})
		r.ask(t, http.MethodPost, "/room", http.StatusCreated)

		r.stop()
		wait.For(t, "the drain has begun", r.drain.Drained)
		r.hurry()
		r.over(t)

		if log := r.logged.String(); strings.Contains(log, "The rooms return with the next start") != want {
			t.Errorf("FJ_RESTART_IN_PLACE=%s:\n%s", inPlace, log)
		}
	}
}

// A drain that times out ends the remaining rooms as deleted, not as crashed.
func TestDrainTimeoutDeletesRooms(t *testing.T) {
	r := startServer(t, nil)
	r.ask(t, http.MethodPost, "/room", http.StatusCreated)
	r.send(t, http.MethodPost, "/drain", `{"timeout":1}`, http.StatusAccepted)
	r.over(t)
	if got := r.heard("mine"); !slices.Equal(got, []string{"deleted"}) {
		t.Errorf("heard %q", got)
	}
}

// The report names the port that the server has bound from the configured range.
func TestReportedMediaPort(t *testing.T) {
	r := startServer(t, map[string]string{"FJ_WEBRTC_USED": "true"})
	if media := r.reporter.Ports(t.Context()).Ports[1]; media.Name != "media" || media.Port != int(r.frontend.media.MediaAddr().Port()) {
		t.Errorf("%+v", media)
	}
	r.stop()
	r.over(t)
}

// A peer that was only added does not hold up a drain, but a component does.
func TestWhatIsRunning(t *testing.T) {
	r := startServer(t, map[string]string{"FJ_WEBRTC_USED": "true", "FJ_COMPONENTS_USED": "hls"})
	rooms := r.drain
	r.send(t, http.MethodPost, "/room", `{"roomId":"mine","videoCodec":"h264"}`, http.StatusCreated)
	r.send(t, http.MethodPost, "/room/mine/peer", `{"type":"webrtc","options":{}}`, http.StatusCreated)
	if rooms.Running(t.Context()) {
		t.Error("a room whose peer has not connected counts as running")
	}
	r.send(t, http.MethodPost, "/room/mine/component", `{"type":"hls","options":{}}`, http.StatusCreated)
	if !rooms.Running(t.Context()) {
		t.Error("a stream does not count as running")
	}
	r.stop()
	r.over(t)
}
