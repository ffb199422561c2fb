package mp4

import (
	"cmp"
	"slices"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
)

// What a playlist of a Segmenter's output may declare, in seconds.
const (
	TargetDuration = 6
	PartTarget     = 0.55
)

// A chunk has 85 to 100 % of PartTarget, unless it ends a segment. It ends at the first frame in
// that range, or with a repeated frame after chunkUsual.
const (
	chunkLeast = 468 * millisecond
	chunkUsual = 500 * millisecond
	chunkMost  = 549 * millisecond
)

// A segment ends at the first keyframe after segmentUsual. Without one it ends at segmentLimit,
// which still rounds to TargetDuration.
const (
	segmentUsual = 4000 * millisecond
	segmentLimit = TargetDuration*1000*millisecond + overlength
	overlength   = 480 * millisecond
	// segmentSlack lets a keyframe that is due count although it is slightly early.
	segmentSlack = 100 * millisecond
	// minChunk is what a segment must have left for another chunk to start.
	minChunk = 150 * millisecond
)

// shortPart is the duration below which a segment's last part must appear in the playlist together
// with the part before it. hls.js 1.7 treats a complete segment as buffered if at most 200 ms of it
// are missing, and audio extends a part by up to one unit. A player that learns of such a part while
// it appends the previous one never loads it, and stalls until the part has left the playlist.
const shortPart = 230 * millisecond

const (
	// Gaps in the video beyond maxGap are filled with repeats. Players decode several frames ahead,
	// and stall on video that has fewer in their buffer.
	maxGap = 250 * millisecond
	// usualFrame is the interval of repeats. ffmpeg takes a stream's frame rate from its first
	// frames, which may all be repeats.
	usualFrame ticks = videoRate / 30
)

const (
	// maxDelay is how far audio may pass the end of a chunk that waits for video. As audio is
	// 200 ms behind, frames may be 1.6 s late.
	maxDelay = 1400 * millisecond
	// maxOvertime is how much longer chunks wait after a frame has missed its chunk, as under overload.
	maxOvertime = 3000 * millisecond
	// delayDecay is how much earlier than its predecessor a chunk may leave. Chunks leave at an
	// even pace, so that a player's buffer grows to cover the delay and stays there.
	delayDecay = 20 * millisecond
	// stallGrace is the time that video gets to catch up after the process has stalled.
	stallGrace = 500 * millisecond
)

// cutter is the state of a Segmenter's output.
type cutter struct {
	chunkAt     ticks // start of the next chunk
	segmentAt   ticks // start of its segment
	independent bool  // whether that starts with a keyframe
	delay       ticks // by which audio had passed the previous chunk when it left
	overtime    ticks // is added to maxDelay
	waitUntil   ticks // no chunk gives up on video earlier
	end         ticks // of the stream, once it is closed
	earliestEnd ticks // of the segment, because its previous chunk was not BeforeShort
	readyAt     ticks // when the next chunk began to await a keyframe; 0: it has not
	sequence    uint32

	repeater repeater
	still    [][]byte // the previous frame, if it is a keyframe
	keyframe [][]byte // the last one in a chunk
	rewound  bool     // see rewind
}

// segmentTarget is the intended duration of a segment that starts at a time.
func (s *Segmenter) segmentTarget(at ticks) ticks {
	if startup := toTicks(int64(s.Startup)); at < startup-2*segmentSlack {
		return startup / 4
	}
	if at == 0 && s.First > 0 {
		return toTicks(int64(s.First))
	}
	return cmp.Or(toTicks(int64(s.Duration)), segmentUsual)
}

// longestSegment is where a segment ends without a keyframe.
func (s *Segmenter) longestSegment() ticks {
	if s.Duration > 0 {
		return toTicks(int64(s.Duration)) + overlength
	}
	return segmentLimit
}

// startsSegment reports whether a frame ends the segment that starts at a time.
func (s *Segmenter) startsSegment(f frame, segmentAt ticks, independent bool) bool {
	switch age := f.at - segmentAt; {
	case age <= 0 || !f.keyframe || f.at < s.earliestEnd:
		return false
	case f.header != nil, age >= s.segmentTarget(segmentAt)-segmentSlack:
		return true
	default: // the segment is of no use to a joining player, or the next keyframe will be too late
		return age >= minChunk && (!independent || age+f.gop > s.longestSegment()-minChunk)
	}
}

// keyframeDue reports whether the next frame should be a keyframe.
func (s *Segmenter) keyframeDue() bool {
	at, independent := s.segmentAt, s.independent
	for _, f := range s.frames {
		if s.startsSegment(f, at, independent) {
			at, independent = f.at, true
		}
	}
	return !independent || s.lastAt+s.interval-at >= s.segmentTarget(at)
}

// cut emits the chunks that are ready.
func (s *Segmenter) cut() error {
	for !s.closed || s.chunkAt < s.end {
		end, endsSegment, ready := s.nextCut()
		if !ready || !endsSegment && s.awaitsKeyframe(end) {
			break
		}
		if err := s.emit(end, endsSegment); err != nil {
			return err
		}
	}
	return nil
}

// nextCut decides where the next chunk ends.
func (s *Segmenter) nextCut() (end ticks, endsSegment, ready bool) {
	if s.chunkAt == s.segmentAt {
		s.independent = s.still != nil
		if len(s.frames) > 0 && s.frames[0].at == s.chunkAt {
			s.independent = s.frames[0].keyframe
		}
	}
	limit := s.segmentAt + s.longestSegment()
	shortfall := max(0, s.chunkAt+chunkMost-limit)
	least, most := s.chunkAt+chunkLeast-shortfall, s.chunkAt+chunkMost-shortfall
	end = s.chunkAt + chunkUsual - shortfall
	atFrame, still := false, s.still != nil
	for _, f := range s.frames {
		if f.at > most {
			break
		}
		if f.at > s.chunkAt && s.startsSegment(f, s.segmentAt, s.independent) {
			end, atFrame, endsSegment = f.at, true, true
			break
		}
		if !atFrame && f.at >= least {
			end, atFrame = f.at, true
		}
		still = f.keyframe
	}
	// While a keyframe is the newest frame, it can start any number of segments.
	endsSegment = endsSegment || limit-end < minChunk || !atFrame && still && end-s.segmentAt >= s.segmentTarget(s.segmentAt)-segmentSlack
	if s.closed {
		if !endsSegment && s.end <= most || s.end <= end {
			return s.end, true, true
		}
		return end, endsSegment, true
	}
	delay := s.now() - end
	complete := atFrame || s.lastAt > most || delay >= maxDelay+s.overtime && s.now() >= s.waitUntil
	if s.Duration > 0 { // only the players of chunks need an even pace
		return end, endsSegment, complete && delay >= 0
	}
	return end, endsSegment, complete && delay >= max(0, s.delay-delayDecay)
}

// awaitsKeyframe reports whether a chunk that is ready waits for a keyframe that would make a short
// part after it. With a steady delay of the video, that keyframe arrives within shortPart.
func (s *Segmenter) awaitsKeyframe(end ticks) bool {
	at := end + shortPart
	possible := frame{at: at, keyframe: true, gop: at - s.keyframeAt}
	if !s.Parts || s.closed || s.lastAt >= at || s.beforeShort(end) || !s.startsSegment(possible, s.segmentAt, s.independent) {
		return false
	}
	s.readyAt = cmp.Or(s.readyAt, s.now())
	return s.now() < s.readyAt+shortPart
}

// beforeShort reports whether the segment is known to end within shortPart after a chunk that does not end it.
func (s *Segmenter) beforeShort(end ticks) bool {
	at := end + shortPart
	return s.segmentAt+s.longestSegment()-(chunkMost-chunkLeast) < at || s.closed && s.end < at ||
		slices.ContainsFunc(s.frames, func(f frame) bool { return f.at > end && f.at < at && s.startsSegment(f, s.segmentAt, s.independent) })
}

// emit makes the chunk up to a time.
func (s *Segmenter) emit(end ticks, endsSegment bool) error {
	c := Chunk{
		Duration: float64(end-s.chunkAt) / videoRate, At: s.zero + int64(s.chunkAt)*100_000/(videoRate/10_000),
		EndsSegment: endsSegment, EndsStream: s.final && end == s.end,
	}
	if s.Parts && !endsSegment {
		if c.BeforeShort = s.beforeShort(end); !c.BeforeShort {
			s.earliestEnd = end + shortPart
		}
	}
	video, err := s.takeVideo(end, &c)
	if err != nil {
		return err
	}
	c.Independent = !video[0].IsNonSyncSample
	p := fmp4.Part{SequenceNumber: s.sequence, Tracks: []*fmp4.PartTrack{{ID: videoTrack, BaseTime: uint64(s.chunkAt + toTicks(int64(s.Offset))), Samples: video}}}
	audio := &fmp4.PartTrack{ID: audioTrack, BaseTime: uint64(s.audioAt + toSamples(s.Offset))}
	for len(s.audio) > 0 && s.audioAt*videoRate < int64(end)*audioRate {
		s.audioAt += int64(s.audio[0].Duration)
		audio.Samples, s.audio = append(audio.Samples, s.audio[0]), s.audio[1:]
	}
	if len(audio.Samples) > 0 {
		p.Tracks = append(p.Tracks, audio)
	}
	c.Data, err = Marshal("fragment", p.Marshal)
	if err != nil {
		return err
	}
	s.sequence++
	// The players' buffer covers the wait for a keyframe, so that wait does not delay later chunks.
	s.delay, s.readyAt = min(cmp.Or(s.readyAt, s.now())-end, maxDelay+s.overtime), 0
	s.chunkAt, s.overtime = end, max(0, s.overtime-delayDecay/4)
	if endsSegment {
		s.segmentAt = end
	}
	s.Emit(c)
	return nil
}

// rewind shows the last keyframe again in a segment of a fixed length that would have no frame, as after a pause of the node.
// A player cannot begin with repeats alone. The frames up to the next keyframe no longer decode, and are dropped.
func (s *Segmenter) rewind() {
	hasFrame := len(s.frames) > 0 && s.frames[0].at < s.segmentAt+s.longestSegment()
	if s.Duration == 0 || s.closed || s.chunkAt != s.segmentAt || hasFrame || s.still != nil || s.keyframe == nil {
		return
	}

	s.still, s.independent = s.keyframe, true
	s.repeater.follow(s.still)
	for len(s.frames) > 0 && !s.frames[0].keyframe {
		s.frames = s.frames[1:]
	}
	s.rewound = len(s.frames) == 0
}

// takeVideo returns samples that cover the chunk exactly. A gap or an overlap would make browsers
// drop all frames up to the next keyframe.
func (s *Segmenter) takeVideo(end ticks, c *Chunk) (samples []*fmp4.Sample, err error) {
	s.rewind()
	taken := 0
	for at := s.chunkAt; at < end; {
		var unit [][]byte
		switch {
		case taken < len(s.frames) && s.frames[taken].at == at:
			f := s.frames[taken]
			unit, s.still, taken = f.unit, nil, taken+1
			if f.keyframe {
				s.still, s.keyframe = unit, unit
			}
			if f.header != nil {
				c.Header = f.header
			}
			s.repeater.follow(unit)
		case at == s.segmentAt && s.still != nil:
			unit = s.still
		default:
			unit = s.repeater.repeat()
		}
		gap := end - at
		if taken < len(s.frames) {
			gap = min(gap, s.frames[taken].at-at)
		}
		repeats := (gap - 1) / maxGap
		if repeats > 0 && s.repeater.reference { // other repeats are as large as their frame
			repeats = gap/usualFrame - 1
		}
		for i := range repeats + 1 {
			if i == 1 {
				unit = s.repeater.repeat()
			}
			sample, err := videoSample(unit, gap*(i+1)/(repeats+1)-gap*i/(repeats+1))
			if err != nil {
				return nil, err
			}
			samples = append(samples, sample)
		}
		at += gap
	}
	s.frames = slices.Delete(s.frames, 0, taken)
	return samples, nil
}
