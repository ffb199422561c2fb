package cli

import (
	"context"
	"io"
	"maps"
	"testing"
	"time"

	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/internal/logx"
	"github.com/fjord-media/fjord/internal/server"
)

// running is a standalone server in this process.
type running struct {
	cfg   config.Config
	stop  func()
	ended chan struct{}
}

// startServer runs a server with further variables until the test ends.
func startServer(t *testing.T, env map[string]string) *running {
	t.Helper()
	vars := map[string]string{"FJ_PORT": unusedPort(t), "FJ_METRICS_PORT": unusedPort(t), "FJ_WEBRTC_USED": "false", "FJ_RESOURCES_BASE_PATH": t.TempDir()}
	maps.Copy(vars, env)
	cfg, _, err := config.Load(config.Env(vars), nil)
	if err != nil {
		t.Fatal(err)
	}
	log, err := logx.New(logx.Options{Writer: io.Discard, Level: cfg.LogLevel})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	r := &running{cfg: cfg, stop: stop, ended: make(chan struct{})}
	go func() {
		defer close(r.ended)
		if err := server.Serve(server.Shutdown{Graceful: ctx, Force: t.Context()}, cfg, "test", log); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() { r.over(t) })
	eventually(t, "up", func() bool {
		_, err := askHealth(ctx, cfg)
		return err == nil
	})
	return r
}

func (r *running) ask(t *testing.T, method, path string, want int) {
	t.Helper()
	r.send(t, method, path, `{"roomId":"mine"}`, want)
}

func (r *running) send(t *testing.T, method, path, body string, want int) {
	t.Helper()
	if _, err := askServer(t.Context(), r.cfg, method, path, []byte(body), want); err != nil {
		t.Errorf("%s %s: %v", method, path, err)
	}
}

func (r *running) draining(t *testing.T) bool {
	t.Helper()
	report, err := askCluster(t.Context(), r.cfg)
	if err != nil {
		t.Fatal(err)
	}
	return report.Draining
}

// over waits until the server has stopped.
func (r *running) over(t *testing.T) {
	t.Helper()
	select {
	case <-r.ended:
	case <-time.After(30 * time.Second):
		t.Error("the server is still running")
	}
}

func eventually(t *testing.T, what string, cond func() bool) {
	t.Helper()
	for end := time.Now().Add(15 * time.Second); !cond(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("not " + what)
		}
	}
}
