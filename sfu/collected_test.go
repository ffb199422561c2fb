package sfu_test

import (
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

func TestClosedEngineIsCollected(t *testing.T) {
	var engine weak.Pointer[sfu.Engine]
	sfupeer.Simulate(t, func(t *testing.T) {
		lab := sfupeer.NewLab(t)
		room := lab.Room(sfu.RoomOptions{})
		a, _ := lab.Join(room, "a", sfupeer.Options{})
		b, _ := lab.Join(room, "b", sfupeer.Options{})
		publish(t, a, video("v"))
		lab.Flows(b, "v", 10)
		engine = weak.Make(lab.Engine)
	})
	if _, ok := wait.PollFor(10*time.Second, 100*time.Millisecond, func() bool { runtime.GC(); return engine.Value() == nil }); !ok {
		t.Error("the engine is still reachable")
	}
}
