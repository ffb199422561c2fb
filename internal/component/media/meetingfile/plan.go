package meetingfile

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	// tolerance is how far from its time a part may be placed, so that it follows the previous one
	// without a gap or a cut. These errors do not add up.
	tolerance = 100 * time.Millisecond
	// maxOutage is the longest interruption that a file has as a gap.
	maxOutage = time.Hour
	// maxPause is the longest gap of any cause, such as a mute. A frame in MP4 cannot last much longer.
	maxPause = 6 * time.Hour
	// maxSetback is how much earlier than the first part a later one may claim to have begun.
	maxSetback = time.Second
	// toTheEnd ends a piece with its source, which may be longer than it states after a crash.
	toTheEnd = time.Duration(math.MaxInt64)
)

// Cause is why a recording has a further file.
type Cause string

// The causes, as the beginning of a sentence.
const (
	LongGap   Cause = "the recording had a gap of over an hour"
	ClockJump Cause = "the server's clock jumped"
	Overlap   Cause = "two nodes recorded at the same time"
)

// part is a source that has media.
type part struct {
	header
	source Source
	fault  *error // in Result.Faults
	// start is the time of its position 0. Without a clock, it is the end of the previous part, or 0 if that is unknown too.
	start int64
}

func (p *part) timed() bool { return p.clock.Start != 0 }

// piece is a range of positions in a part.
type piece struct {
	*part
	from, to time.Duration
}

func (p piece) begins() int64 { return p.start + int64(p.from) }

func (p piece) length() time.Duration { return min(p.to, p.duration) - p.from }

// gapBefore is 0 if it is unknown.
func (p piece) gapBefore(next piece) time.Duration {
	if p.start == 0 {
		return 0
	}
	return time.Duration(next.begins()-p.begins()) - p.length()
}

// interruptedBefore tells the gap of a fault from that of a mute.
func (p piece) interruptedBefore(next piece) bool {
	return p.timed() && next.timed() && p.clock.Since != next.clock.Since
}

func (p piece) endsFileBefore(next piece) bool {
	gap, outage := p.gapBefore(next), time.Duration(next.clock.Since-p.clock.Until)
	return gap > maxPause || (p.interruptedBefore(next) && min(gap, outage) > maxOutage)
}

// draft is the content of one file.
type draft struct {
	pieces []piece
	cause  Cause
}

// plan puts each moment of each part into exactly one file. The first draft is the requested file.
func plan(parts []*part) (drafts []draft) {
	var overlaps []draft
	for _, era := range eras(parts) {
		var shown []piece
		for _, p := range era {
			own, hidden := p.divide(era)
			shown = append(shown, own...)
			for _, h := range hidden {
				overlaps = append(overlaps, draft{[]piece{h}, Overlap})
			}
		}
		slices.SortStableFunc(shown, func(a, b piece) int { return cmp.Compare(a.begins(), b.begins()) })

		for i, p := range shown {
			if i == 0 {
				drafts = append(drafts, draft{cause: ClockJump})
			} else if shown[i-1].endsFileBefore(p) {
				drafts = append(drafts, draft{cause: LongGap})
			}
			last := &drafts[len(drafts)-1]
			last.pieces = append(last.pieces, p)
		}
	}

	drafts[0].cause = ""
	return append(drafts, overlaps...)
}

// eras sets the start of each part, and groups the parts whose times can be compared.
func eras(parts []*part) [][]*part {
	list := [][]*part{nil}
	var since, end int64 // of the era, and of the previous part

	for _, p := range parts {
		p.start = cmp.Or(p.clock.Start, end)
		if p.start != 0 {
			end = p.start + int64(p.duration)
		}

		jumped := (p.clock.Jumped && p.clock.Since != since) || p.clock.Since < since-int64(maxSetback)
		if p.timed() && since != 0 && jumped {
			list, since = append(list, nil), 0
		}
		since = cmp.Or(since, p.clock.Since)
		list[len(list)-1] = append(list[len(list)-1], p)
	}
	return list
}

// divide separates the pieces that a later run has recorded too. That run has succeeded this one, so
// it keeps its place. Either may have the speech, so the hidden pieces are kept as well.
func (p *part) divide(others []*part) (shown, hidden []piece) {
	var at time.Duration
	for _, c := range p.covers(others) {
		if c.from > at+tolerance {
			shown, at = append(shown, piece{p, at, c.from}), c.from
		}
		if len(hidden) == 0 || hidden[len(hidden)-1].to < at {
			hidden = append(hidden, piece{part: p, from: at})
		}
		at = max(at, c.to)
		hidden[len(hidden)-1].to = at
	}

	if len(hidden) > 0 && at+tolerance >= p.duration {
		hidden[len(hidden)-1].to = toTheEnd
		return shown, hidden
	}
	return append(shown, piece{p, at, toTheEnd}), hidden
}

// covers lists the positions at which parts of later runs have media, by their beginning.
func (p *part) covers(others []*part) (list []piece) {
	for _, other := range others {
		from := time.Duration(other.clock.Start - p.clock.Start)
		c := piece{p, max(0, from), from + other.duration}
		if p.timed() && other.clock.Since > p.clock.Since && c.length() > tolerance {
			list = append(list, c)
		}
	}

	slices.SortFunc(list, func(a, b piece) int { return cmp.Compare(a.from, b.from) })
	return list
}
