package server

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// A supervisor tree that exceeded its restart limit ends the program: nothing restarts the root.
func TestServeEndsWithTheSupervisorTree(t *testing.T) {
	sys := config.Env(map[string]string{"FJ_PORT": testkit.FreePortText(t), "FJ_METRICS_PORT": testkit.FreePortText(t), "FJ_WEBRTC_USED": "false"})
	dir := t.TempDir()
	sys.Getwd = func() (string, error) { return dir, nil }
	cfg, _, err := config.Load(sys, nil)
	if err != nil {
		t.Fatal(err)
	}
	log, err := logx.New(logx.Options{Writer: &logtest.Buffer{}, Level: cfg.LogLevel})
	if err != nil {
		t.Fatal(err)
	}
	s := &server{cfg: cfg, log: log, main: log.Slog("main")}
	defer func() {
		if err := s.stop(t.Context()); err != nil {
			t.Errorf("stop: %v", err)
		}
	}()
	if err := s.start(t.Context()); err != nil {
		t.Fatal(err)
	}
	root, ok := s.system.Whereis("fjord")
	if !ok {
		t.Fatal("there is no root supervisor")
	}
	if err := s.system.Kill(root); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1) // one answer
	go func() { ended <- s.wait(Shutdown{Graceful: t.Context(), Force: t.Context()}) }()
	select {
	case err := <-ended:
		if !errors.Is(err, actor.ErrKilled) || !strings.Contains(err.Error(), "restart limit") {
			t.Errorf("ended with %v", err)
		}
	case <-time.After(wait.Timeout):
		t.Fatal("goes on without its rooms")
	}
}
