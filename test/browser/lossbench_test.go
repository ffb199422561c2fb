//go:build e2e && bench

package browser

import (
	"fmt"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
)

// TestBenchVoiceInFirefox measures how much speech Firefox conceals at 5 % loss and 80 ms
// of RTT. It has neither RED nor NACK for audio, so only the publisher's Opus FEC helps.
func TestBenchVoiceInFirefox(t *testing.T) {
	l := startLiveKit(t, lkSetup{nodes: 3})
	room, here, there, _ := l.Room("")
	l.room = room
	m := &meeting{t: t, node: here.Fjord, room: room}
	speech := map[string]any{"kind": "audio", "samples": sounds.Speech(t, "en", sounds.Talk, 26), "rate": sounds.Rate}
	fjord := l.runtime("chromium").open(t, ownSDK, "Fjord's client")
	m.invite().enter(fjord, map[string]any{"host": there.Address})
	fjord.call("publish", speech, nil)
	liveKit := l.join(t, lkChromium, "LiveKit's client", lkJoin{at: here})
	liveKit.call("speak", speech, nil)
	distant := startBridge(t, "firefox", "bridge.mjs", l.AddDistantClients(netem.Shape{Delay: 40, Loss: 5}))
	t.Cleanup(distant.close)
	listener := distant.open(t, ownSDK, "listener")
	m.invite().enter(listener, map[string]any{"host": here.Address})
	before := listener.until(mediaLimit, "receives", func(v view) bool { return playing(v) == 2 })
	if seats := here.Seats(room); seats[fjord.id()] == seats[listener.id()] {
		t.Fatal("no audio crosses between nodes")
	}
	for _, period := range []struct {
		name   string
		length time.Duration
		judged bool
	}{{"the first 10 s", 10 * time.Second, false}, {"the next 30 s", 30 * time.Second, true}} {
		time.Sleep(period.length)
		after := listener.look()
		for id, now := range after.Tracks {
			was, name := before.Tracks[id], liveKit.name
			if now.Peer == fjord.id() {
				name = fjord.name
			}
			lost := 100 * float64(now.Lost-was.Lost) / float64(now.Lost-was.Lost+now.Packets-was.Packets)
			concealed := 100 * float64(now.Concealed-was.Concealed) / float64(now.Samples-was.Samples)
			audible := concealed - 100*float64(now.ConcealedSilence-was.ConcealedSilence)/float64(now.Samples-was.Samples)
			fmt.Printf("%-16s in %s: %.1f %% lost, %.1f %% concealed, %.1f %% without silence\n", name, period.name, lost, concealed, audible)
			if period.judged && audible > lost/2 {
				t.Errorf("%s: over half of the loss is concealed", name)
			}
		}
		before = after
	}
}

// playing counts the tracks of which a second of audio has arrived.
func playing(v view) (n int) {
	for _, track := range v.Tracks {
		if track.Packets > 50 {
			n++
		}
	}
	return n
}
