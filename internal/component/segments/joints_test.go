package segments

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
)

const (
	aacFrames = 1024
	aacUnit   = time.Second * aacFrames / 48000
)

// jointLab is an egress whose runs cut units of AAC's length with the real segmenters.
type jointLab struct {
	*egressLab
	random    *rand.Rand
	audioOnly bool
}

func (l jointLab) upTo(d time.Duration) time.Duration {
	return time.Duration(l.random.Int64N(int64(d)))
}

// start begins a run at l.at. Its result feeds it for a while. Keyframes are a little late at times, as under overload.
func (l jointLab) start(previous component.Saved, orderly bool) (p *splicer, feed func(time.Duration)) {
	p = l.open(previous, orderly)
	p.audioOnly, p.duration, p.ready = l.audioOnly, time.Second, func() {}
	p.template = mp4.Segmenter{Audio: &codecs.Opus{ChannelCount: 2}, Silence: []byte{0xf8}, SilenceFrames: aacFrames, Emit: l.writer.add}

	began, keyframeAt := l.at, l.at
	return p, func(d time.Duration) {
		for end := l.at + d; l.at < end; l.at += aacUnit + 1 {
			samples := []sample{{at: int64(l.at), audio: []byte{0xf8}, frames: aacFrames}}
			if !l.audioOnly && (l.at >= keyframeAt || p.segmenter == nil) {
				samples = append(samples, sample{at: int64(min(keyframeAt, l.at)), video: seatlab.Keyframe()})
				keyframeAt = began + (l.at - began).Truncate(time.Second) + time.Second + l.upTo(45*time.Millisecond)
			} else if !l.audioOnly {
				samples = append(samples, sample{at: int64(l.at), video: [][]byte{{0x41, 0x9a, 0x21}}})
			}

			for _, s := range samples {
				if err := p.add(s); err != nil {
					l.t.Fatal(err)
				}
			}
			l.flushDisk()
		}
	}
}

// play has runs that are suspended, killed, or cut off. The last run collects what the others have recorded.
func (l jointLab) play(runs int) {
	var saved component.Saved
	for orderly := false; ; runs-- {
		p, feed := l.start(saved, orderly)
		feed(200*time.Millisecond + l.upTo(3*time.Second))
		l.publishAll()
		saved, orderly = l.seat.Saved(), runs == 1 || l.random.IntN(2) == 0
		resumeAt := l.at

		if orderly {
			if err := p.drain(); err != nil {
				l.t.Fatal(err)
			}
			l.flushDisk()
		} else if isCutOff := l.random.IntN(3) > 0; isCutOff {
			feed(l.upTo(4 * time.Second))
			resumeAt += l.upTo(l.at - resumeAt + 1)
		}
		if runs == 1 {
			l.collectOnce()
			return
		}

		l.leave()
		if orderly {
			saved = l.seat.Saved()
		}
		l.at = resumeAt + l.upTo([]time.Duration{30, 250, 2500}[l.random.IntN(3)]*time.Millisecond)
	}
}

// audioStarts are the timestamps of the units in each segment of a playlist.
func (l jointLab) audioStarts(playlist string) (segments [][]uint64) {
	for _, s := range l.bucket.playlists[playlist].Segments {
		var parts fmp4.Parts
		if err := parts.Unmarshal(l.bucket.objects[s.URI]); err != nil {
			l.t.Fatal(s.URI, err)
		}

		var starts []uint64
		for _, part := range parts {
			if !l.audioOnly {
				part.Tracks = part.Tracks[1:]
			}
			for _, track := range part.Tracks {
				for i := range track.Samples {
					starts = append(starts, track.BaseTime+uint64(i*aacFrames))
				}
			}
		}
		segments = append(segments, starts)
	}
	return segments
}

func TestAudioTimestampsIncreaseAcrossAllJoints(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			l := jointLab{egressLab: unstartedLab(t, true), random: rand.New(rand.NewPCG(seed, 0)), audioOnly: seed%2 == 0}
			l.bucket.contested, l.at = true, time.Second+l.upTo(time.Second)
			l.play(6)
			l.end()

			for playlist := range l.bucket.playlists {
				var before []uint64
				for i, starts := range l.audioStarts(playlist) {
					if len(starts) == 0 {
						continue
					}
					if len(before) > 0 && starts[0] <= slices.Max(before) {
						t.Errorf("segment %d of %s begins with %d, after %d", i, playlist, starts[0], slices.Max(before))
					}
					before = starts
				}
			}
		})
	}
}

// The sample is of the format segments-2.
func TestPackedSkewsAreExactAtJoints(t *testing.T) {
	const sample = `[{"c":1,"d":1000,"s":22,"e":30},{"c":3,"d":1000,"s":-5,"e":40},{"c":1,"d":1000,"s":8,"e":9}]`
	var list entries
	for i, s := range []skew{{22, 30}, {29, 40}, {39, -4}, {-5, 9}, {8, 9}} {
		list = append(list, entry{number: i, begun: list.end(), duration: 1000, stored: true, skew: s})
	}
	if text, _ := json.Marshal(list.pack()); string(text) != sample {
		t.Errorf("%s", text)
	}

	var packed []series
	if err := json.Unmarshal([]byte(sample), &packed); err != nil {
		t.Fatal(err)
	}
	if got := unpack(packed); got[0] != list[0] || got[2].skew != (skew{-5, 40}) || got[4] != list[4] {
		t.Errorf("%+v", got)
	}
}
