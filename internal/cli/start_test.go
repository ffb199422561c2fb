package cli

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// TestServeLogsItsConfigurationAndEndsOnSIGTERM runs the server in this process.
func TestServeLogsItsConfigurationAndEndsOnSIGTERM(t *testing.T) {
	env := map[string]string{"JF_PORT": testkit.FreePortText(t), "FJ_METRICS_PORT": testkit.FreePortText(t), "FJ_WEBRTC_USED": "false", "HOME": t.TempDir()}
	sys := config.Env(env)
	sys.Getwd = func() (string, error) { return env["HOME"], nil }
	var stdout, stderr logtest.Buffer
	status := make(chan int, 1) // one answer
	go func() {
		status <- dispatch([]string{"fjord"}, call{stdout: &stdout, stderr: &stderr, sys: sys, getenv: func(string) string { return "" }})
	}()
	started := time.Now()
	if _, ok := wait.Poll(func() bool { return strings.Contains(stdout.String(), "Development mode") }); !ok {
		t.Fatalf("no start-up log: %s%s", &stdout, &stderr)
	}
	if _, body, err := testkit.ReachFrom(nil, "http://127.0.0.1:"+env["FJ_METRICS_PORT"], nil).Do("GET", "/metrics", ""); !strings.Contains(body, "\njellyfish_rooms 0") {
		t.Errorf("a JF_ variable does not turn on Jellyfish's metrics: %v", err)
	}
	if err := syscall.Kill(syscall.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "SIGHUP is logged", func() bool { return strings.Contains(stdout.String(), "[warning] Ignoring SIGHUP") })
	if err := syscall.Kill(syscall.Getpid(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case got := <-status:
		if got != exitOK {
			t.Errorf("status %d: %s%s", got, &stdout, &stderr)
		}
	case <-time.After(wait.Timeout):
		t.Fatal("still running after SIGTERM")
	}
	t.Logf("started and ended in %v", time.Since(started))
	for _, want := range []string{
		"[warning] JF_PORT is the deprecated name of FJ_PORT",
		"[info] Distribution config: [enabled: false, mode: nil, strategy: nil, node_name: nil, strategy_config: nil]",
		"[info] WebRTC config: [webrtc_used?: false",
		"[info] Allowed components: [Fishjam.Component.HLS, Fishjam.Component.RTSP, Fishjam.Component.File, Fishjam.Component.RTMP, Fishjam.Component.Recording]",
		"[info] Development mode: token `development`, local connections only. Dashboard: http://localhost:" + env["JF_PORT"] + "/dashboard",
	} {
		if !strings.Contains(stdout.String(), want) {
			t.Errorf("%q is missing in\n%s", want, &stdout)
		}
	}
	if stderr.String() != "" {
		t.Errorf("stderr: %s", &stderr)
	}
}
