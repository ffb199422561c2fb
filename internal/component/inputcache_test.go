package component_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
)

func TestInputBeginsWithTheKeyframeCache(t *testing.T) {
	const period, before, after = 100 * time.Millisecond, 60, 5
	testkit.Simulate(t, nil, func(t *testing.T) {
		room := seatlab.NewRoom(t)
		source, seat := room.NewSource("encoder"), room.NewSource("recorder").Seat
		var sent []int64
		send := func(count int) {
			for range count {
				unit := [][]byte{{0x41, 0x9a, 0}}
				if sent == nil {
					unit = seatlab.Keyframe()
				}
				source.Frame(source.Elapsed(), unit)
				sent = append(sent, seat.Now())
				time.Sleep(period)
			}
		}
		send(before)
		tracks, _ := seat.Tracks()
		in := seat.Open(tracks[0], timeline.Live)
		defer in.Close()
		in.UseCache()
		send(after)
		synctest.Wait()
		frames, err := in.Poll()
		if err != nil || len(frames) != len(sent) {
			t.Fatalf("%d of %d frames: %v", len(frames), len(sent), err)
		}
		for i, f := range frames {
			if off := time.Duration(f.At - sent[i]); off.Abs() > time.Millisecond || f.Hidden != (i < before) || f.Key != (i == 0) {
				t.Errorf("frame %d is %v off its time; hidden: %t", i, off, f.Hidden)
			}
		}
	})
}
