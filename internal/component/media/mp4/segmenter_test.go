package mp4

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

const (
	epoch      = 1000 * time.Hour // of the simulated clock
	audioUnit  = 20 * time.Millisecond
	audioDelay = 200 * time.Millisecond
)

// simulation feeds a Segmenter on a simulated clock. Units end with their timestamp.
type simulation struct {
	*Segmenter
	t      *testing.T
	now    time.Duration
	audio  time.Duration // timestamp of the next unit
	due    bool
	sent   int // frames
	chunks []Chunk
	leftAt []time.Duration
}

func simulate(t *testing.T) *simulation {
	s := &simulation{t: t}
	s.Segmenter = &Segmenter{
		Audio: &codecs.Opus{ChannelCount: 2}, AudioName: "opus", Silence: []byte{0xf8, 0xff, 0xfe}, SilenceFrames: 960, Lead: 5 * time.Second, Startup: 3 * time.Second,
		Emit: func(c Chunk) { s.chunks, s.leftAt = append(s.chunks, c), append(s.leftAt, s.now) },
	}
	return s
}

var stampMark = []byte("stamp")

func stamp(data []byte, at time.Duration) []byte {
	return binary.BigEndian.AppendUint64(slices.Concat(data, stampMark), uint64(at))
}

// until advances the clock, with audio.
func (s *simulation) until(now time.Duration) {
	for ; s.audio+audioUnit+audioDelay <= now; s.audio += audioUnit {
		s.now = max(s.now, s.audio+audioUnit+audioDelay)
		if err := s.AddAudio(stamp(nil, s.audio), 960, int64(epoch+s.audio)); err != nil {
			s.t.Fatal(err)
		}
	}
	s.now = max(s.now, now)
}

// frame sends one that arrives late after its timestamp.
func (s *simulation) frame(at, late time.Duration, keyframe bool) {
	s.until(at + late)
	unit := [][]byte{{0x41, 0x9a}}
	if keyframe || s.sent == 0 {
		unit = seatlab.Keyframe()
	}
	unit[len(unit)-1] = stamp(unit[len(unit)-1], at)
	var err error
	if s.due, err = s.AddVideo(unit, int64(epoch+at)); err != nil {
		s.t.Fatal(err)
	}
	s.sent++
}

// outcome is what a player would find.
type outcome struct {
	segments     []float64 // durations
	dependent    int       // segments that do not start with a keyframe
	frames       int       // of the source
	audio        int       // likewise
	shifted      int       // frames that are out of sync
	videoOffset  time.Duration
	audioOffset  time.Duration // the largest between a unit's timestamp and its time in the stream
	longestFrame time.Duration
}

// finish closes the segmenter, and checks what holds for any input.
func (s *simulation) finish() (o outcome) {
	t := s.t
	t.Helper()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	zero, starts := time.Duration(s.chunks[0].At)-epoch, true
	var end [3]uint64 // by track
	seen := map[time.Duration]bool{}
	for i, c := range s.chunks {
		var parts fmp4.Parts
		if err := parts.Unmarshal(c.Data); err != nil {
			t.Fatal(err)
		}
		if c.Duration > PartTarget || c.Duration <= 0 || c.Duration < 0.85*PartTarget && !c.EndsSegment || c.Header != nil && !(starts && c.Independent) {
			t.Fatalf("chunk %d: %v s, %+v", i, c.Duration, c.Header)
		}
		if last := i == len(s.chunks)-1; c.EndsStream != last || last && !c.EndsSegment {
			t.Fatalf("chunk %d of %d ends the stream: %v", i, len(s.chunks), c.EndsStream)
		}
		if s.Parts && !starts && c.Duration < 0.225 && !s.chunks[i-1].BeforeShort || c.BeforeShort && (c.EndsSegment || !s.chunks[i+1].EndsSegment || !s.Parts) {
			t.Fatalf("chunk %d of %v s is before a short one: %v", i, c.Duration, c.BeforeShort)
		}
		if starts {
			if o.segments = append(o.segments, 0); !c.Independent {
				o.dependent++
			}
		}
		o.segments[len(o.segments)-1] += c.Duration
		starts = c.EndsSegment
		before := end[videoTrack]
		for _, track := range parts[0].Tracks {
			if track.BaseTime != end[track.ID] {
				t.Fatalf("chunk %d: track %d starts at %d, not at %d", i, track.ID, track.BaseTime, end[track.ID])
			}
			for _, sample := range track.Samples {
				_, stamped, ok := bytes.Cut(sample.Payload, stampMark)
				var at time.Duration
				if ok {
					at = time.Duration(binary.BigEndian.Uint64(stamped))
				}
				if track.ID == videoTrack {
					o.longestFrame = max(o.longestFrame, time.Duration(sample.Duration)*time.Second/videoRate)
				}
				switch {
				case ok && track.ID == audioTrack:
					o.audio, o.audioOffset = o.audio+1, max(o.audioOffset, (zero+time.Duration(end[track.ID])*time.Second/audioRate-at).Abs())
				case ok && !seen[at] && (i > 0 || end[track.ID] > 0 || zero == at): // the lead shows the first frame early
					if shown := zero + time.Duration(end[track.ID])*time.Second/videoRate; shown > at-time.Millisecond {
						seen[at], o.videoOffset = true, max(o.videoOffset, shown-at)
						if shown-at > time.Millisecond {
							o.shifted++
						}
					}
				}
				end[track.ID] += uint64(sample.Duration)
			}
		}
		video, audio := float64(end[videoTrack])/videoRate, float64(end[audioTrack])/audioRate
		if math.Abs(float64(end[videoTrack]-before)/videoRate-c.Duration) > 1e-6 || math.Abs(video-audio) > 0.021 {
			t.Fatalf("chunk %d of %v s: video ends at %v s, audio at %v s", i, c.Duration, video, audio)
		}
	}
	if o.frames = len(seen); math.Round(slices.Max(o.segments)) > TargetDuration || o.audioOffset > audioUnit || o.longestFrame > 250*time.Millisecond {
		t.Fatalf("%+v", o)
	}
	return o
}

// inSync fails unless all frames are in the stream, at their time.
func (s *simulation) inSync(o outcome) {
	s.t.Helper()
	if o.frames != s.sent || o.videoOffset > time.Millisecond {
		s.t.Errorf("%d of %d frames, up to %v late", o.frames, s.sent, o.videoOffset)
	}
}

func TestAnyFrameRateAndDelay(t *testing.T) {
	rates := []float64{0.2, 0.5, 1.9, 7.5, 29.97, 60}
	if testkit.Soak() {
		rates = append(rates, 1, 3, 5, 12, 15, 24, 30)
	}
	for _, fps := range rates {
		for _, late := range []time.Duration{-time.Second, 20 * time.Millisecond, 1500 * time.Millisecond} {
			t.Run(fmt.Sprint(fps, " fps, ", late), func(t *testing.T) {
				s := simulate(t)
				for at := 2.0; at < 40; at += 1 / fps {
					s.frame(time.Duration(at*1e9), late, s.due)
				}
				o := s.finish()
				if s.inSync(o); o.dependent > 0 && fps > 0.2 || o.dependent > 1 { // the first frame does not reveal the rate
					t.Errorf("segments without a keyframe, although the source sent one on request: %+v", o)
				}
				for i := len(s.leftAt) / 2; s.leftAt[i] < s.now; i++ {
					if pause := s.leftAt[i] - s.leftAt[i-1]; pause > 700*time.Millisecond {
						t.Fatalf("%v between chunks at %v", pause, s.leftAt[i])
					}
				}
			})
		}
	}
}

func TestIrregularVideo(t *testing.T) {
	random := seed.Rand(t)
	between := func(from, to time.Duration) time.Duration { return from + time.Duration(random.Int64N(int64(to-from))) }
	streams := 5
	if testkit.Soak() {
		streams = 100
	}
	for i := range 2 * streams {
		s := simulate(t)
		s.Parts = i%2 == 1
		for at := time.Second; at < 2*time.Minute; {
			interval, late, obeys := between(16*time.Millisecond, 17*time.Millisecond<<random.IntN(10)), between(-time.Second, 1500*time.Millisecond), random.IntN(3) > 0
			for range 1 + random.IntN(20) {
				at += between(interval/2, interval)
				s.frame(at, late, s.due && obeys || random.IntN(50) == 0)
			}
		}
		s.until(s.now + between(0, 20*time.Second))
		s.inSync(s.finish())
	}
}

func TestSegmentsFollowTheKeyframesOfACamera(t *testing.T) {
	for _, gop := range []int{1, 15, 60, 90, 105, 120, 150, 180, 189} {
		s := simulate(t)
		for i := range 1800 {
			s.frame(time.Duration(i)*time.Second/30, 0, i%gop == 0)
		}
		if o := s.finish(); o.dependent > 0 || len(o.segments) > 22 {
			t.Errorf("a keyframe every %d frames: %+v", gop, o)
		}
	}
}

// TestShortPartsAreAnnounced covers each way in which a segment ends. finish checks BeforeShort.
func TestShortPartsAreAnnounced(t *testing.T) {
	for _, late := range []time.Duration{20 * time.Millisecond, 400 * time.Millisecond, 1500 * time.Millisecond} {
		for _, gop := range []int{0, 50, 100, 103, 157, 400} { // 0: on request
			s, announced := simulate(t), 0
			s.Parts = true
			for i := range 1000 + gop/10 {
				s.frame(time.Duration(i)*time.Second/25, late, gop == 0 && s.due && i%7 == 0 || gop > 0 && i%gop == 0)
			}
			o := s.finish()
			s.inSync(o)
			for _, c := range s.chunks {
				if c.BeforeShort {
					announced++
				}
			}
			if o.dependent > 0 && gop < 400 || announced == 0 && gop == 100 {
				t.Errorf("a keyframe every %d frames, %v late: %d short parts, %+v", gop, late, announced, o)
			}
		}
	}
}

func TestPartsWaitOnlyBeforeTheEndOfASegment(t *testing.T) {
	for _, fps := range []int{1, 5, 30} {
		var left [2][]time.Duration
		for i, parts := range []bool{false, true} {
			s := simulate(t)
			s.Parts = parts
			for n := range 60 * fps {
				s.frame(time.Duration(n)*time.Second/time.Duration(fps), 400*time.Millisecond, n%(4*fps) == 0)
			}
			s.finish()
			left[i] = s.leftAt
		}
		waited := 0
		for i, at := range left[0] {
			if wait := left[1][i] - at; wait > 250*time.Millisecond {
				t.Fatalf("at %d fps, chunk %d waited for %v", fps, i, wait)
			} else if wait > 0 {
				waited++
			}
		}
		if waited > len(left[0])/3 { // two of eight, and more in the short segments at the start
			t.Errorf("at %d fps, %d of %d chunks waited", fps, waited, len(left[0]))
		}
	}
}

func TestNewParametersMakeNoUnannouncedShortPart(t *testing.T) {
	for change := 100; change < 115; change++ {
		s := simulate(t)
		s.Parts = true
		for i := range change {
			s.frame(time.Duration(i)*time.Second/30, 400*time.Millisecond, s.due)
		}
		other := seatlab.Keyframe()
		other[0][3]++ // the level
		if _, err := s.AddVideo(other, int64(epoch+time.Duration(change)*time.Second/30)); err != nil {
			t.Fatal(err)
		}
		s.finish()
		if !slices.ContainsFunc(s.chunks[1:], func(c Chunk) bool { return c.Header != nil }) {
			t.Errorf("no init segment for frame %d", change)
		}
	}
}

func TestChunksLeaveSoonAfterADelay(t *testing.T) {
	s := simulate(t)
	for i := range 1800 {
		late := 20 * time.Millisecond
		if i == 100 {
			late = 1500 * time.Millisecond
		}
		s.frame(time.Duration(i)*time.Second/30, late, s.due)
	}
	last := s.chunks[len(s.chunks)-1]
	if age := s.leftAt[len(s.chunks)-1] - (time.Duration(last.At) - epoch) - time.Duration(last.Duration*1e9); age > audioDelay+2*audioUnit {
		t.Errorf("a chunk leaves %v after its end", age)
	}
	s.inSync(s.finish())
}

func TestFramesBeyondTheLimitAreKept(t *testing.T) {
	s := simulate(t)
	for i := range 900 { // later chunks wait longer
		s.frame(time.Duration(i)*time.Second/30, time.Duration(min(i/100, 1))*4*time.Second, s.due)
	}
	if o := s.finish(); o.frames != s.sent || o.shifted > 90 {
		t.Errorf("%d of %d frames, %d of them too late", o.frames, s.sent, o.shifted)
	}
}

// TestStallOfTheProcess: audio jumps, and then the video of that time arrives.
func TestStallOfTheProcess(t *testing.T) {
	s := simulate(t)
	for i := range 600 {
		at := time.Duration(i) * time.Second / 30
		if i == 100 {
			s.audio += 5 * time.Second
			s.until(at + 5100*time.Millisecond)
		}
		s.frame(at, 0, s.due)
	}
	s.inSync(s.finish())
}

func TestSegmentsWithoutFramesBeginWithAKeyframe(t *testing.T) {
	s := simulate(t)
	s.Startup, s.Duration = 0, time.Second
	s.frame(0, 0, true)
	s.frame(100*time.Millisecond, 0, false)
	s.frame(8*time.Second, 0, false)
	if !s.due {
		t.Error("a frame that no longer decodes has not asked for a keyframe")
	}

	segments := 0
	for i, c := range s.chunks {
		if i > 0 && !s.chunks[i-1].EndsSegment {
			continue
		}
		segments++
		if !c.Independent {
			t.Errorf("segment %d begins without a keyframe", segments)
		}
	}
	if segments < 5 {
		t.Errorf("there are %d segments", segments)
	}
}

func TestAudioBeforeTheFirstKeyframe(t *testing.T) {
	for at, want := range map[time.Duration]int{3 * time.Second: 150, time.Minute: 249} {
		s := simulate(t)
		s.frame(at, audioDelay, true)
		if o := s.finish(); o.audio != want || !s.chunks[0].Independent || o.frames != 1 {
			t.Errorf("after %v: %+v", at, o)
		}
	}
}

func TestParameterSets(t *testing.T) {
	s := simulate(t)
	delta, longPPS, badPPS, other := [][]byte{{0x41, 0x9a}}, seatlab.Keyframe(), seatlab.Keyframe(), seatlab.Keyframe()
	longPPS[1] = append(longPPS[1], make([]byte, 1<<16)...)
	badPPS[1] = []byte{0x68, 0, 0, 3, 0, 0x80}
	other[0][3]++ // the level
	for i, step := range []struct {
		unit    [][]byte
		dropped bool
	}{
		{seatlab.Keyframe()[2:], true}, {seatlab.DamagedKeyframe(), true}, {delta, true}, {seatlab.Keyframe(), false}, {delta, false},
		{seatlab.DamagedKeyframe(), true}, {delta, true}, {longPPS, true}, {badPPS, true}, {seatlab.Keyframe(), false}, {other, false}, {delta, false},
	} {
		due, err := s.AddVideo(step.unit, int64(i)*int64(100*time.Millisecond))
		if errors.Is(err, ErrDamaged) != step.dropped || step.dropped && !due {
			t.Errorf("frame %d: %v, %v", i, due, err)
		}
	}
	s.finish()
	var codecs []string
	for _, c := range s.chunks {
		if c.Header != nil {
			codecs = append(codecs, c.Header.Codecs)
		}
	}
	if !slices.Equal(codecs, []string{"avc1.42c01e,opus", "avc1.42c01f,opus"}) {
		t.Errorf("init segments: %q", codecs)
	}
}

func TestDrainLeavesALastSegmentOfOneChunk(t *testing.T) {
	s := simulate(t)
	for i := range 200 {
		s.frame(time.Duration(i)*time.Second/30, 0, s.due)
	}
	if err := s.Drain(); err != nil {
		t.Fatal(err)
	}
	drained := len(s.chunks)
	if s.inSync(s.finish()); !s.chunks[drained-1].EndsSegment || len(s.chunks) != drained+1 {
		t.Errorf("%d chunks, then %d", drained, len(s.chunks))
	}
}

func TestTicksAfterDays(t *testing.T) {
	if got := toTicks(int64(100 * 24 * time.Hour)); got != 100*24*3600*videoRate {
		t.Error(got)
	}
}

// FuzzSegmenter: no input is fatal, and a valid keyframe is accepted afterwards.
func FuzzSegmenter(f *testing.F) {
	key := seatlab.Keyframe()
	f.Add(key[0], key[1], key[2], int16(1000))
	f.Add(key[0], key[1], []byte{0x65}, int16(1))
	f.Add(seatlab.DamagedKeyframe()[0], key[1], key[2], int16(-1000))
	f.Fuzz(func(t *testing.T, sps, pps, slice []byte, milliseconds int16) {
		s, step := simulate(t), time.Duration(milliseconds)*time.Millisecond
		s.Parts = milliseconds%2 != 0
		for i, unit := range [][][]byte{{sps, pps, slice}, {pps, slice}, key, {slice}, {sps, pps, slice}} {
			s.until(time.Duration(i) * step)
			if _, err := s.AddVideo(unit, int64(epoch+time.Duration(i)*step)); err != nil && (i == 2 || !errors.Is(err, ErrDamaged)) {
				t.Fatal(err)
			}
		}
		if err := s.Close(); err != nil || !s.chunks[len(s.chunks)-1].EndsStream {
			t.Fatal(err)
		}
	})
}
