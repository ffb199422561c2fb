package segments

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/storage/spool"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
)

// The encoder begins at 100 s with 25 fps, after the audio. It makes only keyframes at first, and then one at each multiple of the duration.
func TestSegmentsBeginWhereThePreviousRunEnded(t *testing.T) {
	const zero, step, ms = 100 * time.Second, 20 * time.Millisecond, time.Millisecond
	for _, c := range []struct {
		name                 string
		audioOnly            bool
		duration, from, want time.Duration
		durations            []float64
	}{
		{name: "a first run", duration: 5 * time.Second, durations: []float64{5, 5}},
		{name: "a move", duration: 5 * time.Second, from: 1190 * ms, want: 1200 * ms, durations: []float64{3.8, 5}},
		{name: "a move just before a keyframe", duration: 2 * time.Second, from: 3800 * ms, want: 3800 * ms, durations: []float64{2.2, 2, 2}},
		{name: "a late takeover", duration: 6 * time.Second, from: 4500 * ms, want: 3920 * ms, durations: []float64{2.08, 6}},
		{name: "audio", audioOnly: true, duration: time.Second, from: 1190 * ms, want: 1200 * ms, durations: []float64{1, 1, 1}},
	} {
		var chunks []mp4.Chunk
		p := &splicer{audioOnly: c.audioOnly, duration: c.duration, ready: func() {}, template: mp4.Segmenter{
			Audio: &codecs.Opus{ChannelCount: 2}, Silence: []byte{0xf8}, SilenceFrames: 960, Emit: func(c mp4.Chunk) { chunks = append(chunks, c) },
		}}

		for at := -500 * ms; at < 13*time.Second; at += step {
			if at == 5*time.Second {
				if err := p.open(int64(zero+c.from), func(sample) time.Duration { return time.Minute }); err != nil {
					t.Fatal(err)
				}
			}
			samples := []sample{{at: int64(zero + at), audio: []byte{0xf8}, frames: 960}}
			if !c.audioOnly && at >= 0 && at%(2*step) == 0 {
				unit := [][]byte{{0x41, 0x9a, 0x21}}
				if at%c.duration == 0 || (c.from > 0 && at < spliceTime) {
					unit = seatlab.Keyframe()
				}
				samples = append(samples, sample{at: int64(zero + at), video: unit})
			}
			for _, s := range samples {
				if err := p.add(s); err != nil {
					t.Fatal(err)
				}
			}
		}

		var durations []float64
		sum := 0.0
		for _, chunk := range chunks {
			if sum == 0 && !chunk.Independent {
				t.Errorf("%s: segment %d begins without a keyframe", c.name, len(durations))
			}
			if sum += chunk.Duration; chunk.EndsSegment {
				durations, sum = append(durations, math.Round(sum*100)/100), 0
			}
		}

		var parts fmp4.Parts
		if err := parts.Unmarshal(chunks[0].Data); err != nil {
			t.Fatal(err)
		}
		audio := parts[0].Tracks[len(parts[0].Tracks)-1]
		began := time.Duration(chunks[0].At) - zero
		if began != c.want || audio.BaseTime != 60*48000 || len(durations) < len(c.durations) || !slices.Equal(durations[:len(c.durations)], c.durations) {
			t.Errorf("%s begins at %v with the timestamp %d, and has %v", c.name, began, audio.BaseTime, durations)
		}
	}
}

func TestSamplesWaitForASlowDiskUntilTheyFillItsQueue(t *testing.T) {
	const seconds = 60
	for size, wantLost := range map[int]int{100: 0, spool.MaxQueued / 50: 10} {
		lost := 0
		p := &splicer{audioOnly: true, ready: func() {}, overflow: func() { lost++ }}
		for i := range seconds {
			if err := p.add(sample{at: int64(i+1) * int64(time.Second), audio: make([]byte, size)}); err != nil {
				t.Fatal(err)
			}
		}

		if lost != wantLost || len(p.held) != seconds-lost {
			t.Errorf("samples of %d bytes: %d are held, and %d reported as lost", size, len(p.held), lost)
		}
	}
}
