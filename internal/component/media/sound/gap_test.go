package sound_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
)

func TestFillConcealsTheStartAndRestoresTheEnd(t *testing.T) {
	const ms = time.Millisecond
	packets, plain := sounds.Scale(20).OpusWithFEC(t), sounds.Scale(20).Opus(t)
	for name, c := range map[string]struct {
		gaps []sound.Gap
		want string
	}{
		"one packet":       {[]sound.Gap{{Length: 20 * ms, Next: packets[19]}}, "[0s]"},
		"a burst":          {[]sound.Gap{{Length: 130 * ms, Next: packets[19]}}, "[0s 20ms 40ms 100ms]"},
		"without FEC":      {[]sound.Gap{{Length: 120 * ms, Next: plain[19]}}, "[0s 20ms 40ms]"},
		"after quiet":      {[]sound.Gap{{Length: 40 * ms, Next: packets[19], Quiet: true}}, "[20ms]"},
		"already filled":   {[]sound.Gap{{Next: packets[19]}}, "[]"},
		"in several calls": {[]sound.Gap{{Length: 40 * ms}, {Length: 40 * ms}}, "[0s 20ms 0s]"},
	} {
		d, err := sound.NewMonoDecoder(sounds.Rate)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 { // a packet allows concealment again
			if _, err := d.Decode(packets[10]); err != nil {
				t.Fatal(err)
			}
			var offsets []time.Duration
			for _, gap := range c.gaps {
				for at, pcm := range d.Fill(gap) {
					offsets = append(offsets, at)
					if len(pcm) != sounds.Rate/50 {
						t.Errorf("%s: %d samples at %v", name, len(pcm), at)
					}
				}
			}
			if got := fmt.Sprint(offsets); got != c.want {
				t.Errorf("%s: audio at %s, want %s", name, got, c.want)
			}
		}
	}
}

func TestOnlyAShortJumpAheadIsLoss(t *testing.T) {
	const expected = 1<<32 - 100
	for jump, want := range map[int32]bool{0: false, -960: false, 960: true, 9600: true, 48000: false} {
		if sound.FollowsLoss(expected, expected+uint32(jump)) != want {
			t.Errorf("a jump of %d ticks: want %t", jump, want)
		}
	}
}

func FuzzFill(f *testing.F) {
	f.Add(sounds.Scale(20).OpusWithFEC(f)[19])
	f.Fuzz(func(t *testing.T, packet []byte) {
		d, err := sound.NewMonoDecoder(8000)
		if err != nil {
			t.Fatal(err)
		}
		for at, pcm := range d.Fill(sound.Gap{Length: 100 * time.Millisecond, Next: packet}) {
			if end := at + time.Duration(len(pcm))*time.Second/8000; end > 100*time.Millisecond {
				t.Errorf("the audio ends at %v", end)
			}
		}
	})
}
