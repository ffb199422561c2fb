package roomvideo

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

func TestSmallestLayerThatFillsATile(t *testing.T) {
	l := layers{list: []layer{{"l", 1}, {"m", 2}, {"h", 4}}}
	expect := func(when string, tiles int, want string, disabled ...string) {
		t.Helper()
		if got := l.filling(layout(smallSize(), tiles, -1)[0].size, disabled); got != want {
			t.Errorf("%s, one of %d tiles takes %q, want %q", when, tiles, got, want)
		}
	}
	expect("before a keyframe", 16, bestLayer)
	l.observe("h", size{1280, 720})
	for tiles, want := range map[int]string{1: bestLayer, 2: "m", 4: "m", 9: "m", 16: "l"} {
		expect("at 720p", tiles, want)
	}
	expect("without the lowest layer", 16, "m", "l")
	l.observe("m", size{426, 240})
	expect("with a smaller layer than guessed", 4, bestLayer)
	l.observe("h", size{1280, 720})
	expect("back at the best layer", 4, bestLayer)
	l.observe("h", size{1920, 1080})
	expect("after the camera has grown", 4, "m")
	l.observe("m", size{640, 360})
	l.observe("m", size{})
	expect("after a damaged keyframe", 4, "m")
	l.observe("m", size{360, 640})
	expect("after a rotation", 9, "l")
}

func TestEachLevelDecodesLess(t *testing.T) {
	for r, first := range map[role]int{
		{costly: true, hidden: true}: 1, {costly: true}: 2, {costly: true, featured: true}: 4, {}: 4, {featured: true}: lowestLevel + 1,
	} {
		for level := range lowestLevel + 1 {
			if r.sparse(level) != (level >= first) {
				t.Errorf("%+v at level %d: only keyframes: %v", r, level, r.sparse(level))
			}
		}
	}
}

func TestSparseTileQueuesOnlyKeyframes(t *testing.T) {
	tile, at := newTile(vp8Size, smallSize()), int64(0)
	expect := func(frames string, queued int) {
		t.Helper()
		for _, kind := range frames {
			at += int64(time.Second)
			tile.push(component.Frame{At: at, Key: kind == 'K', Data: []byte{0}})
		}
		if len(tile.queue) != queued || len(tile.pending) != queued || tile.queuedBytes != queued {
			t.Fatalf("after %s: %d frames of %d bytes are queued and %d pending, want %d", frames, len(tile.queue), tile.queuedBytes, len(tile.pending), queued)
		}
	}
	expect("Kpp", 3)
	tile.setSparse(true)
	expect("p", 1)
	expect("KppKp", 3)
	tile.setSparse(false)
	expect("pp", 3) // they depend on a frame that was dropped
	expect("Kpp", 6)
}

func TestPaceRecoversSoonButRetriesRarely(t *testing.T) {
	p, now := pace{full: smallSize(), constantSize: true}, int64(time.Hour)
	// pass runs on a CPU that sustains a level, and returns for how long the composer was overloaded.
	pass := func(d time.Duration, sustained int) (overloaded time.Duration) {
		for end := now + int64(d); now < end; now += p.quality().period() {
			if p.level < sustained {
				overloaded += time.Duration(p.quality().period())
			}
			p.observe(now, p.level < sustained)
		}
		return overloaded
	}
	pass(20*time.Second, lowestLevel)
	if p.level != lowestLevel {
		t.Fatalf("the level is %d after 20 s", p.level)
	}
	pass(61*time.Second, 0)
	if p.problem() != nil {
		t.Errorf("a minute after a short overload: %v", p.problem())
	}
	if overloaded := pass(time.Hour, 2); overloaded > 2*time.Minute {
		t.Errorf("on a slow CPU, attempts to rise take %v of an hour", overloaded)
	}
	pass(5*time.Minute, 0)
	if p.problem() != nil {
		t.Errorf("five minutes after a long overload: %v", p.problem())
	}
}

func TestThrottleSpacesFramesOnlyWhileTheNodeIsLate(t *testing.T) {
	var th throttle
	now := time.Unix(1, 0)
	// burst returns how long the last of eleven simultaneous frames waits, after some probes.
	burst := func(probes int, late time.Duration) (wait time.Duration) {
		for range probes {
			th.observe(late)
		}
		now = now.Add(time.Second)
		for range 11 {
			wait = th.reserve(now)
		}
		return wait
	}
	if wait := burst(1000, probeLate); wait != 0 {
		t.Errorf("a node with spare CPU delays a frame by %v", wait)
	}
	if wait := burst(4, 2*probeLate); wait != 10*maxSpacing {
		t.Errorf("a late node delays a frame by %v", wait)
	}
	if wait := burst(int(10*time.Second/probePeriod), 0); wait != 0 {
		t.Errorf("10 s after an overload, a frame is delayed by %v", wait)
	}
}
