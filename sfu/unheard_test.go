package sfu_test

import (
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// logLines is a log that tests read.
type logLines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logLines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logLines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// TestClosedMediaPort: of a client whose packets do not arrive the log tells once,
// with the port that must be open.
func TestClosedMediaPort(t *testing.T) {
	t.Parallel()
	var lines logLines
	lab := sfupeer.NewLab(t, func(o *sfu.EngineOptions) { o.Logger = slog.New(slog.NewTextHandler(&lines, nil)) })
	lab.Log = slog.New(slog.NewTextHandler(&lines, nil))
	room := lab.Room(sfu.RoomOptions{})
	open, _ := lab.Join(room, "open", sfupeer.Options{})
	publish(t, open, audio("open:a"))
	closed, _ := lab.Join(room, "closed", sfupeer.Options{Setting: func(s *webrtc.SettingEngine) {
		s.SetInterfaceFilter(func(string) bool { return false }) // it has no network
	}})
	publish(t, closed, audio("closed:a"))
	const told = "no media has arrived from the client"
	wait.For(t, "the log tells", func() bool { return strings.Contains(lines.String(), told) })
	for line := range strings.Lines(lines.String()) {
		if strings.Contains(line, told) && (!strings.Contains(line, "peer_id=closed") || !strings.Contains(line, "udp="+lab.Engine.MediaAddr().String())) {
			t.Error(line)
		}
	}
}
