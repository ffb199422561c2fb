package sfu_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// TestClosedMediaPort: of a client whose packets do not arrive the log tells once,
// with the port that must be open.
func TestClosedMediaPort(t *testing.T) {
	t.Parallel()
	var lines logtest.Buffer
	lab := sfupeer.NewLab(t, func(o *sfu.EngineOptions) { o.Logger = slog.New(slog.NewTextHandler(&lines, nil)) })
	lab.Log = slog.New(slog.NewTextHandler(&lines, nil))
	timers := make(chan func(), 2) // one for each peer
	lab.Engine.SetAfterFunc(func(d time.Duration, expire func()) func() {
		if d != 10*time.Second {
			t.Errorf("the timeout is %v, want 10 s", d)
		}
		timers <- expire
		return func() {}
	})
	room := lab.Room(sfu.RoomOptions{})
	open, _ := lab.Join(room, "open", sfupeer.Options{})
	publish(t, open, audio("open:a"))
	lab.Until("the first peer connects", open, open.Connected)
	wait.Receive(t, "the first peer's timer starts", timers)()
	closed, _ := lab.Join(room, "closed", sfupeer.Options{Setting: func(s *webrtc.SettingEngine) {
		s.SetInterfaceFilter(func(string) bool { return false }) // it has no network
	}})
	publish(t, closed, audio("closed:a"))
	wait.Receive(t, "the second peer's timer starts", timers)()
	const told = "no media has arrived from the client"
	wait.For(t, "the log tells", func() bool { return strings.Contains(lines.String(), told) })
	for line := range strings.Lines(lines.String()) {
		if strings.Contains(line, told) && (!strings.Contains(line, "peer_id=closed") || !strings.Contains(line, "udp="+lab.Engine.MediaAddr().String())) {
			t.Error(line)
		}
	}
}
