package cli

import (
	"context"
	"io"
	"maps"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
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
	vars := map[string]string{"FJ_PORT": testkit.FreePortText(t), "FJ_METRICS_PORT": testkit.FreePortText(t), "FJ_WEBRTC_USED": "false", "FJ_RESOURCES_BASE_PATH": t.TempDir()}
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
	wait.For(t, "up", func() bool {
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
	case <-time.After(wait.Timeout):
		t.Error("the server is still running")
	}
}
