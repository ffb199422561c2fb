package sfu_test

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// A client that stalls once reports a deep queue, although its link is clean. The longest stall
// also overflows its socket buffer, so it reports loss too.
func TestVideoContinuesAfterAStall(t *testing.T) {
	for stall, limit := range map[time.Duration]time.Duration{300 * time.Millisecond: 0, time.Second: 0, 3 * time.Second: time.Second} {
		t.Run(stall.String(), func(t *testing.T) {
			sfupeer.Simulate(t, func(t *testing.T) {
				if pause := pauseAfterStall(t, stall); pause > limit {
					t.Errorf("the video is still paused %v after the stall, want at most %v", pause, limit)
				}
			})
		})
	}
}

// pauseAfterStall returns how long after the end of a subscriber's stall its video was last paused.
func pauseAfterStall(t *testing.T, stall time.Duration) (pause time.Duration) {
	const threeFrames = 100 * time.Millisecond
	lab := sfupeer.NewLab(t, behindPath)
	path, room := sfupeer.NewPath(t, lab), lab.Room(sfu.RoomOptions{})
	a, _ := lab.Join(room, "a", sfupeer.Options{})
	camera := video("v")
	camera.Packets, camera.Size = 4, 1000 // 1 Mbit/s
	publish(t, a, camera, audio("s"))
	lab.Until("the publisher connects", a, a.Connected)
	path.Spare()
	// The queue holds 212 kB, as a Linux socket does by default.
	link := sfupeer.Impairment{Delay: 20 * time.Millisecond, Bitrate: 5_000_000, Queue: 340 * time.Millisecond}
	path.Impair(link, link)
	b, _ := lab.Join(room, "b", sfupeer.Options{})
	lab.Flows(b, "v", 240)
	path.Stall(stall)
	time.Sleep(stall)
	for ended := time.Now(); time.Since(ended) < 4*time.Second; time.Sleep(10 * time.Millisecond) {
		if min(time.Since(ended), time.Since(b.Received("v").Last)) > threeFrames {
			pause = time.Since(ended)
		}
	}
	lab.Sound(b, "v")
	return pause
}
