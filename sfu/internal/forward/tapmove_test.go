package forward

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/tally"
)

// nextTrack is a track as another node has it after a move.
func nextTrack(old *Track, lineage uint64, change func(*TrackConfig)) *Track {
	c := old.config
	c.lineage = lineage
	change(&c)
	t := newTrack("a", c, func(int) {})
	t.tally = &tally.Shard{}
	return t
}

func writeNumbers(t *Track, numbers ...uint64) {
	for _, n := range numbers {
		t.Write(0, []*rtp.Packet{tapPacket(n, n == 1)})
	}
}

func polled(tap *Tap) string {
	var numbers []uint64
	for _, m := range must(tap.Poll()) {
		numbers = append(numbers, m.Packet.Extended)
	}
	return fmt.Sprint(numbers)
}

func TestTapContinuesWithItsNextPacket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const moved = int64(time.Second)
		var keyFrames, demands int
		var fetched []uint64
		var waiting Waiting
		old := tapTrack(&keyFrames)
		tap := old.Tap(TapOptions{Packets: 100, Reorder: time.Second, Continue: true})
		defer tap.Close()
		writeNumbers(old, 1, 2, 4)
		waiting.Retire(old)
		if got := polled(tap); got != "[1 2]" || tap.Finished() {
			t.Fatalf("before the next track: %s", got)
		}
		next := nextTrack(old, old.lineage, func(c *TrackConfig) {
			c.demand = func() { demands++ }
			c.fetch = func(_ int, numbers []uint64) { fetched = append(fetched, numbers...) }
		})
		writeNumbers(next, 2, 3, 5, 7)
		keyFrames = 0
		waiting.Continue([]*Track{next}, moved)
		if got := polled(tap); got != "[3 4 5]" || tap.Track() != next || fmt.Sprint(fetched) != "[6]" {
			t.Errorf("after the move: %s, and %v were requested", got, fetched)
		}
		writeNumbers(next, 6)
		time.Sleep(time.Minute)
		if media := must(tap.Poll()); len(media) != 2 || media[0].Fresh || media[0].Arrival != moved || tap.Finished() {
			t.Errorf("after the repair: %+v", media)
		}
		if keyFrames != 0 || demands != 1 || next.variants[0].needed.Load() != 1 {
			t.Errorf("%d keyframe requests, and %d demands from packet %d", keyFrames, demands, next.variants[0].needed.Load())
		}
	})
}

func TestTapEndsWithoutItsNextTrack(t *testing.T) {
	for name, c := range map[string]struct {
		continues, announced bool
		want                 time.Duration
	}{
		"a released program's tap": {false, false, 0},
		"no track follows":         {true, false, time.Second},
		"another lineage":          {true, true, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var waiting Waiting
			old, began := tapTrack(new(int)), time.Now()
			tap := old.Tap(TapOptions{Packets: 100, Continue: c.continues})
			defer tap.Close()
			waiting.Retire(old)
			lineage := old.lineage
			if c.announced {
				lineage++
			}
			next := nextTrack(old, lineage, func(*TrackConfig) {})
			if c.announced {
				waiting.Continue([]*Track{next}, 1)
			}
			_, err := tap.Read(t.Context())
			waiting.Continue([]*Track{next}, 1)
			if !errors.Is(err, io.EOF) || time.Since(began) != c.want || next.Subscribers() != 0 || tap.Track() != old {
				t.Errorf("%s: %v after %v, with %d subscribers", name, err, time.Since(began), next.Subscribers())
			}
		})
	}
}
