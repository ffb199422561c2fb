package cluster

import (
	"io/fs"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/wire/mediaload"
)

// lateNode uses all its CPUs and decodes audio late, for its first half minute.
type lateNode struct {
	machine.System
	began time.Time
}

func (n lateNode) overloadedFor() time.Duration { return min(time.Since(n.began), 30*time.Second) }

func (n lateNode) ProcessorTime() time.Duration {
	return n.overloadedFor() * time.Duration(runtime.GOMAXPROCS(0))
}

func (n lateNode) Counters() mediaload.Counters {
	return mediaload.Counters{Rooms: 1, LateAudio: n.overloadedFor().Milliseconds()}
}

func (lateNode) Census() mediaload.Census { return mediaload.Census{} }
func (lateNode) Root() fs.FS              { return fstest.MapFS{} }

func TestStandaloneLogsOverload(t *testing.T) {
	testkit.Simulate(t, nil, func(t *testing.T) {
		sys, host := newSystem(t), lateNode{began: time.Now()}
		local := roomactor.NewLocal(roomactor.LocalOptions{System: sys})
		var log strings.Builder
		opts := Options{System: sys, Local: local, Rooms: new(local.SupervisorSpec()), Logger: slog.New(slog.NewTextHandler(&log, nil))}
		opts.MediaLoad = host
		c, err := Start(machine.With(t.Context(), host), opts)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		if _, err := c.Service().Create(t.Context(), room.Config{}); err != nil {
			t.Errorf("the overloaded server refuses a room: %v", err)
		}
		time.Sleep(time.Minute)
		if err := c.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{`"this node cannot keep up with its media" cause=cpu`, `"this node keeps up with its media again"`} {
			if strings.Count(log.String(), want) != 1 {
				t.Errorf("want %s once in the log:\n%s", want, log.String())
			}
		}
	})
}
