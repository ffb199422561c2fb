package sfu_test

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestNarrowTrunkSendsALowerLayer(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, path := shareRoom(t)
		publisher, _ := a.Join(a.room, "publisher", sfupeer.Options{KeepPath: true})
		camera := video("v")
		camera.RIDs, camera.Sizes, camera.PacketCounts = []string{"l", "m"}, []int{100, 1000}, []int{1, 6}
		publish(t, publisher, camera, audio("s"))
		viewer, _ := b.Join(b.room, "viewer", sfupeer.Options{KeepPath: true})
		awaitLayer := func(layer int) {
			t.Helper()
			b.Until("the layer "+camera.RIDs[layer], viewer, func() bool { return viewer.Received("v").Layer == layer })
		}
		awaitLayer(1)
		path.Impair(sfupeer.Impairment{Bitrate: 600_000}, sfupeer.Impairment{})
		wait.For(t, "the trunk has a budget", func() bool { return a.relay.Trunks()[0].Budget > 0 })
		awaitLayer(0)
		b.Flows(viewer, "s", 10)
		path.Impair(sfupeer.Impairment{}, sfupeer.Impairment{})
		awaitLayer(1)
		b.Sound(viewer, "v")
	})
}

// The nodes' messages stay blocked to the end, as by TCP's backoff, so no handshake is possible.
func TestSilentTrunkResumes(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, path := shareRoom(t)
		publisher, _ := a.Join(a.room, "publisher", sfupeer.Options{KeepPath: true})
		publish(t, publisher, video("v"), audio("s"))
		viewer, _ := b.Join(b.room, "viewer", sfupeer.Options{KeepPath: true})
		b.Flows(viewer, "v", 10)
		b.Flows(viewer, "s", 10)
		a.partitioned.Store(true)
		b.partitioned.Store(true)
		path.Impair(sfupeer.Impairment{Loss: 1}, sfupeer.Impairment{Loss: 1})
		wait.For(t, "the trunk is down", func() bool { return !a.relay.Trunks()[0].Up && !b.relay.Trunks()[0].Up })
		keys := viewer.Received("v").Keys
		path.Impair(sfupeer.Impairment{}, sfupeer.Impairment{})
		wait.For(t, "the trunk is up", func() bool { return a.relay.Trunks()[0].Up && b.relay.Trunks()[0].Up })
		b.Flows(viewer, "s", 10)
		b.Until("a keyframe", viewer, func() bool { return viewer.Received("v").Keys > keys })
	})
}
