package hlscheck

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// rounding is what decimal durations may be off by, in seconds.
const rounding = 0.001

// hlsJSPadding is how much of a segment may be missing, in seconds, while hls.js treats it as buffered.
const hlsJSPadding = 0.2

func (p *Playlist) checkSegments(f *faults) {
	f.unless(p.Target >= 1, "4.4.3.1", "the target duration is %d", p.Target)
	f.unless(p.SkipUntil == 0 || p.SkipUntil >= 6*float64(p.Target), "4.4.3.8", "CAN-SKIP-UNTIL is below six target durations")
	f.unless(p.Skipped == 0 || p.SkipUntil > 0 && !p.Ended, "6.2.5.1", "a delta update without CAN-SKIP-UNTIL, or with EXT-X-ENDLIST")
	f.unless(p.Skipped == 0 || p.Duration() >= p.SkipUntil, "6.2.5.1", "segments within the skip boundary are skipped")
	f.unless(p.Hint == "" || !p.Ended, "4.4.5.3", "a hint in a playlist that has ended")
	for i, s := range p.Segments {
		f.unless(math.Round(s.length()) <= float64(p.Target), "4.4.3.1", "segment %d has %v s", s.Number, s.length())
		f.unless(s.length() > 0, "4.4.4.1", "segment %d is empty", s.Number)
		f.unless(s.Map != "" || p.Skipped > 0 || !strings.HasSuffix(s.URI, ".m4s"), "3.1.2", "segment %d has no EXT-X-MAP", s.Number)
		f.unless(s.URI != "" || !p.Ended, "6.2.1", "the playlist ends within segment %d", s.Number)
		if i == 0 {
			continue
		}
		before := p.Segments[i-1]
		f.unless(s.Map == before.Map || s.Discontinuity, "6.2.1", "segment %d has other encoding parameters, but no discontinuity", s.Number)
		if !s.Date.IsZero() && !before.Date.IsZero() {
			overlap := before.Duration - s.Date.Sub(before.Date).Seconds()
			f.unless(overlap < 1 && s.Date.After(before.Date.Add(-time.Millisecond)), "6.2.1", "the date of segment %d overlaps the previous one by %.3f s", s.Number, overlap)
		}
	}
}

func (p *Playlist) checkParts(f *faults) {
	var all []Part
	for _, s := range p.Segments {
		f.unless(len(s.Parts) > 0 || len(all) == 0, "6.2.2", "segment %d has no parts, but an earlier one has", s.Number)
		sum := 0.0
		for i, part := range s.Parts {
			last := i == len(s.Parts)-1
			exempt := part.Independent || part.Gap || last && s.URI != "" || !last && s.Parts[i+1].Gap
			f.unless(part.Duration <= p.PartTarget, "4.4.4.9", "%s has %v s, above PART-TARGET", part.URI, part.Duration)
			f.unless(part.Duration > 0 && (exempt || part.Duration >= 0.85*p.PartTarget), "4.4.4.9", "%s has %v s, below 85 %% of PART-TARGET", part.URI, part.Duration)
			f.unless(part.URI != p.Hint, "4.4.5.3", "the hint names the listed part %s", part.URI)
			sum += part.Duration
		}
		f.unless(len(s.Parts) == 0 || math.Abs(sum-s.length()) < rounding, "3.2", "the parts of segment %d have %v s of its %v s", s.Number, sum, s.length())
		all = append(all, s.Parts...)
	}
	if p.PartTarget == 0 {
		f.unless(len(all) == 0 && p.Hint == "", "4.4.3.7", "parts without EXT-X-PART-INF")
		return
	}
	listed := 0.0
	for _, part := range all {
		listed += part.Duration
	}
	f.unless(listed <= 3*float64(p.Target)+p.PartTarget, "6.2.2", "parts are listed for %v s", listed)
	f.unless(p.PartHoldBack >= 3*p.PartTarget, "4.4.3.8", "PART-HOLD-BACK is below three part targets")
	f.unless(p.Ended || p.Blocks && p.Hint != "", "B.1", "low latency without blocking reloads or a hint")
}

// Follows returns the rules that p breaks as a later version of the media playlist before.
// Either may be a delta update.
func (p *Playlist) Follows(before *Playlist) error {
	f := &faults{}
	f.unless(p.Target == before.Target && p.PartTarget == before.PartTarget && p.PartHoldBack == before.PartHoldBack && p.SkipUntil == before.SkipUntil &&
		p.Blocks == before.Blocks && p.Independent == before.Independent, "6.2.1", "a playlist tag has changed")
	f.unless(p.Version == before.Version || p.Skipped+before.Skipped > 0, "6.2.1", "the version has changed")
	f.unless(p.Sequence >= before.Sequence, "6.2.2", "the media sequence fell from %d to %d", before.Sequence, p.Sequence)
	f.unless(p.Event == before.Event && (!p.Event || p.Sequence == before.Sequence), "6.2.1", "a playlist of the type EVENT has changed")
	f.unless(p.Discontinuities >= before.Discontinuities, "6.2.2", "the discontinuity sequence fell")
	f.unless(p.end() >= before.end(), "6.2.1", "segments were removed from the end")
	f.unless(!before.Ended || p.Ended && p.end() == before.end(), "6.2.1", "the playlist continues after EXT-X-ENDLIST")
	f.unless(p.Sequence == before.Sequence || p.Ended || p.Skipped > 0 || p.Duration() >= 3*float64(p.Target), "6.2.2",
		"segments were removed although only %v s are left", p.Duration())
	for _, old := range before.Segments {
		s, ok := p.segment(old.Number)
		if !ok {
			continue
		}
		f.unless(old.URI == "" || s.URI == old.URI && s.Duration == old.Duration && s.Gap == old.Gap, "6.2.1", "segment %d has changed", s.Number)
		f.unless(s.Date.Equal(old.Date) && (s.Map == old.Map || s.Map == "" || old.Map == ""), "6.2.1", "the date or map of segment %d has changed", s.Number)
		kept := len(s.Parts) >= len(old.Parts) && slices.Equal(s.Parts[:len(old.Parts)], old.Parts) && (old.URI == "" || len(s.Parts) == len(old.Parts))
		f.unless(kept || len(s.Parts) == 0 && s.URI != "", "6.2.1", "the parts of segment %d have changed", s.Number)
		if n := len(old.Parts); n > 0 && len(s.Parts) == n+1 && s.URI != "" && s.Parts[n].Duration <= hlsJSPadding {
			*f = append(*f, fmt.Errorf("hls.js may stall: the short last part of segment %d was listed later than the part before it", s.Number))
		}
		if p.Skipped+before.Skipped == 0 {
			f.unless(p.timeline(s.Number) == before.timeline(s.Number), "6.2.2", "the discontinuity sequence number of segment %d has changed", s.Number)
		}
	}
	if uri, ok := p.partAfter(before); ok && before.Hint != "" {
		f.unless(uri == before.Hint, "6.2.6", "%s was hinted, but %s came", before.Hint, uri)
	}
	return errors.Join(*f...)
}

// end is the number after that of the last segment.
func (p *Playlist) end() int { return p.Sequence + p.Skipped + len(p.Segments) }

func (p *Playlist) segment(number int) (Segment, bool) {
	if i := number - p.Sequence - p.Skipped; i >= 0 && i < len(p.Segments) {
		return p.Segments[i], true
	}
	return Segment{}, false
}

// timeline is the discontinuity sequence number of a segment.
func (p *Playlist) timeline(number int) int {
	n := p.Discontinuities
	for _, s := range p.Segments[:number-p.Sequence+1] {
		if s.Discontinuity {
			n++
		}
	}
	return n
}

// partAfter is the part that follows the last one of an earlier version, if p lists it.
func (p *Playlist) partAfter(before *Playlist) (uri string, ok bool) {
	number, index := before.end(), 0
	if last, ok := before.segment(number - 1); ok && last.URI == "" {
		number, index = last.Number, len(last.Parts)
	}
	s, _ := p.segment(number)
	if index < len(s.Parts) {
		return s.Parts[index].URI, true
	}
	return "", s.URI != "" && len(s.Parts) > 0
}

// Answers returns an error unless p may be the response to a blocking reload (§6.2.5.2). part is
// -1 without _HLS_part.
func (p *Playlist) Answers(number, part int) error {
	s, _ := p.segment(number)
	f := &faults{}
	f.unless(!p.Blocks || p.Ended || p.end() > number+1 || part < 0 && s.URI != "" || part >= 0 && part < len(s.Parts), "6.2.5.2",
		"the playlist lacks part %d of segment %d, which was requested", part, number)
	return errors.Join(*f...)
}
