package sfu_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// A client that stalls once reports a deep queue, although its link is clean. Stalls of 2 s and more
// also overflow its socket buffer, so it reports loss too, and needs a keyframe.
func TestVideoContinuesAfterAStall(t *testing.T) {
	for stall, limit := range map[time.Duration]time.Duration{300 * time.Millisecond: 0, time.Second: 0, 3 * time.Second: time.Second, 5 * time.Second: time.Second} {
		t.Run(stall.String(), func(t *testing.T) {
			sfupeer.Simulate(t, func(t *testing.T) {
				if _, pause := afterStall(t, stall, 5_000_000); pause > limit {
					t.Errorf("the video is still paused %v after the stall, want at most %v", pause, limit)
				}
			})
		})
	}
}

// The client catches up at one and a half times the rate of its video. The estimate must not fall below that video.
func TestStallSuspendsNoVideo(t *testing.T) {
	for _, stall := range []time.Duration{time.Second, 5 * time.Second} {
		t.Run(fmt.Sprint(stall), func(t *testing.T) {
			sfupeer.Simulate(t, func(t *testing.T) {
				b, pause := afterStall(t, stall, 1_600_000)
				if t.Log(pause); b.Count("trackSuspended") > 0 {
					t.Errorf("the video was suspended, until %v after the stall", pause)
				}
			})
		})
	}
}

// afterStall returns a subscriber, and how long after the end of its stall its video was last paused or
// waited for a keyframe. It catches up at a rate in bit/s.
func afterStall(t *testing.T, stall time.Duration, rate int) (b *sfupeer.Client, pause time.Duration) {
	const threeFrames = 100 * time.Millisecond
	lab := sfupeer.NewLab(t, behindPath)
	path, room := sfupeer.NewPath(t, lab), lab.Room(sfu.RoomOptions{})
	a, _ := lab.Join(room, "a", sfupeer.Options{})
	camera := video("v")
	camera.Packets, camera.Size = 4, 1000 // 1 Mbit/s
	publish(t, a, camera, audio("s"))
	lab.Until("the publisher connects", a, a.Connected)
	path.Spare()
	const socketBuffer = 8 * 212_000 // bits, as on Linux by default
	link := sfupeer.Impairment{Delay: 20 * time.Millisecond, Bitrate: rate, Queue: socketBuffer * time.Second / time.Duration(rate)}
	path.Impair(link, link)
	b, _ = lab.Join(room, "b", sfupeer.Options{Extensions: true})
	lab.Flows(b, "v", 240)
	path.Stall(stall)
	time.Sleep(stall)
	before, broken := b.Received("v"), false
	for ended := time.Now(); time.Since(ended) < 4*time.Second; time.Sleep(10 * time.Millisecond) {
		now := b.Received("v")
		broken = (broken || now.Gaps > before.Gaps) && now.Keys == before.Keys
		if before = now; broken || min(time.Since(ended), time.Since(now.Last)) > threeFrames {
			pause = time.Since(ended)
		}
	}
	lab.Sound(b, "v")
	return b, pause
}
