package hls

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

const deltaName = spool.Track + "_delta.m3u8"

func partName(n, part int) string {
	return fmt.Sprintf("muxed_segment_%d_%s_%d_part.m4s", n, spool.Track, part)
}

// Durations of playlists, in seconds.
const (
	targetDuration = mp4.TargetDuration
	skipAfter      = 6 * targetDuration
	// minWindow is the least that a live playlist keeps (RFC 8216 §6.2.2).
	minWindow = 3 * targetDuration
)

const endList = "#EXT-X-ENDLIST\n"

// appendLiveHead writes the tags that precede the segments of a live playlist.
func appendLiveHead(b []byte, lowLatency bool, first, discontinuities, skipped int) []byte {
	version := 7
	if skipped > 0 {
		version = 9
	}
	b = fmt.Appendf(b, "#EXTM3U\n#EXT-X-VERSION:%d\n#EXT-X-TARGETDURATION:%d\n", version, targetDuration)
	if lowLatency {
		b = fmt.Appendf(b, "#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES,PART-HOLD-BACK=%.2f,CAN-SKIP-UNTIL=%d\n#EXT-X-PART-INF:PART-TARGET=%.2f\n",
			3*mp4.PartTarget+0.01, skipAfter, mp4.PartTarget) // 3 × 0.55 exceeds 1.65 in floating point
	}
	b = fmt.Appendf(b, "#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-DISCONTINUITY-SEQUENCE:%d\n", first, discontinuities)
	if skipped > 0 {
		b = fmt.Appendf(b, "#EXT-X-SKIP:SKIPPED-SEGMENTS=%d\n", skipped)
	}
	return b
}

// storedText is the media playlist of a recording.
func storedText(segments []*segment) []byte {
	target, first := float64(targetDuration), 0
	for _, s := range slices.Backward(segments) {
		target, first = max(target, math.Round(s.duration)), s.number // older versions stored longer ones
	}
	b := fmt.Appendf(nil, "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:%.0f\n%s%d\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-DISCONTINUITY-SEQUENCE:0\n",
		target, versionMark, recordingVersion, first)
	var previous *segment
	for _, s := range segments {
		b, previous = s.appendStoredEntry(b, previous), s
	}
	return append(b, endList...)
}

// appendStoredEntry begins with the segment's lives and mark, unless they are those of the previous one.
func (s *segment) appendStoredEntry(b []byte, previous *segment) []byte {
	if previous == nil || !slices.Equal(s.lives, previous.lives) || s.component != previous.component {
		b = appendLives(b, s.lives, s.component)
	}
	return s.appendEntry(b, previous, false)
}

// appendEntry writes the entry of a segment. previous is nil for the first of a playlist.
func (s *segment) appendEntry(b []byte, previous *segment, parts bool) []byte {
	if previous != nil && s.discontinuity {
		b = append(b, "#EXT-X-DISCONTINUITY\n"...)
	}
	if previous == nil || s.init != previous.init {
		b = fmt.Appendf(b, "#EXT-X-MAP:URI=\"%s\"\n", spool.InitName(s.init))
	}
	b = fmt.Appendf(b, "#EXT-X-PROGRAM-DATE-TIME:%s\n", s.begun.UTC().Format("2006-01-02T15:04:05.000Z"))
	if parts {
		for i, p := range s.parts {
			independent := ""
			if p.independent {
				independent = ",INDEPENDENT=YES"
			}
			b = fmt.Appendf(b, "#EXT-X-PART:DURATION=%.5f,URI=\"%s\"%s\n", p.duration, partName(s.number, i), independent)
		}
	}
	if s.missing {
		b = append(b, "#EXT-X-GAP\n"...)
	}
	if s.complete {
		b = fmt.Appendf(b, "#EXTINF:%.5f,\n%s\n", s.duration, spool.SegmentName(s.number))
	}
	return b
}

// summary is what an index playlist says about the segments so far.
type summary struct {
	total     span
	peak      float64 // bit/s
	recent    []span  // the newest segments, as far as they count for the next peak
	dependent bool    // a segment does not start with a keyframe

	width, height int    // of the largest video
	video, audio  string // codecs as in RFC 6381, whose decoders play all segments
}

// showing returns the summary after another init segment. The H.264 profiles that publishers use
// include each other in the order of their numbers, and so do levels.
func (m summary) showing(h *mp4.Header) summary {
	if h.Width*h.Height > m.width*m.height {
		m.width, m.height = h.Width, h.Height
	}
	const profileEnd, levelAt = len("avc1.42"), len("avc1.42e0")
	video, audio, _ := strings.Cut(h.Codecs, ",")
	if len(video) == len(m.video) && len(video) > levelAt {
		level := max(video[levelAt:], m.video[levelAt:])
		if m.video[:profileEnd] >= video[:profileEnd] {
			video = m.video
		}
		video = video[:levelAt] + level
	}
	m.video, m.audio = video, audio
	return m
}

var indexAttributes = regexp.MustCompile(`:BANDWIDTH=(\d+),.*RESOLUTION=(\d+)x(\d+),CODECS="([^"]*)"`)

// readSummary reads what an index playlist says about earlier streams, or nothing.
func readSummary(index string) (m summary) {
	found := indexAttributes.FindStringSubmatch(index)
	if found == nil {
		return m
	}
	number := func(text string) int { n, _ := strconv.Atoi(text); return n }
	m.peak, m.dependent = float64(number(found[1])), !strings.Contains(index, "#EXT-X-INDEPENDENT-SEGMENTS")
	return m.showing(&mp4.Header{Width: number(found[2]), Height: number(found[3]), Codecs: found[4]})
}

type span struct{ bits, seconds float64 }

// with returns the summary after another segment. The peak is that of any run of segments of 0.5
// to 1.5 target durations (RFC 8216 §4.1).
func (m summary) with(s *segment) summary {
	own := span{8 * float64(s.size), s.duration}
	m.total = span{m.total.bits + own.bits, m.total.seconds + own.seconds}
	m.dependent = m.dependent || !s.independent
	m.recent = append(slices.Clip(m.recent), own)
	var run span
	for i, o := range slices.Backward(m.recent) {
		if run = (span{run.bits + o.bits, run.seconds + o.seconds}); run.seconds > 1.5*targetDuration {
			m.recent = m.recent[i+1:]
			break
		}
		if run.seconds >= 0.5*targetDuration {
			m.peak = max(m.peak, run.bits/run.seconds)
		}
	}
	return m
}

// indexText is the index playlist. A live one cannot promise that segments start with keyframes,
// because that depends on the publishers.
func (m summary) indexText(live bool) []byte {
	average := m.total.bits / max(m.total.seconds, 0.1)
	if average == 0 { // all segments are of earlier runs
		average = m.peak
	}
	b := []byte("#EXTM3U\n#EXT-X-VERSION:7\n")
	if !live && !m.dependent {
		b = append(b, "#EXT-X-INDEPENDENT-SEGMENTS\n"...)
	}
	return fmt.Appendf(b, "#EXT-X-STREAM-INF:BANDWIDTH=%.0f,AVERAGE-BANDWIDTH=%.0f,RESOLUTION=%dx%d,CODECS=\"%s\"\n%s",
		math.Ceil(max(m.peak, average)), math.Ceil(average), m.width, m.height, m.video+","+m.audio, spool.MediaName)
}

// The format of recordings: see docs/develop/formats.md. To players, the marks are comments.
const (
	versionMark      = "#FJORD-RECORDING:"
	livesMark        = "#FJORD-LIVES:"
	recordingVersion = 2
)

// errNewer says that a recording cannot be added to.
var errNewer = errors.New("the recording is of a newer version of Fjord")

// readPlaylist reads the segments of a playlist that storedText has written, so that a
// recording can go on.
func readPlaylist(text string) (segments []*segment, err error) {
	next := segment{complete: true, independent: true}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		name, value, _ := strings.Cut(line, ":")
		switch {
		case name+":" == versionMark:
			if version, _ := strconv.Atoi(value); version < 1 || version > recordingVersion {
				return nil, errNewer
			}
		case name+":" == livesMark:
			next.lives, next.component = parseLives(value)
		case name == "#EXT-X-DISCONTINUITY":
			next.discontinuity = true
		case name == "#EXT-X-GAP":
			next.missing = true
		case name == "#EXT-X-MAP":
			_, _ = fmt.Sscanf(value, "URI=\"muxed_header_"+spool.Track+"_part_%d.mp4\"", &next.init)
		case name == "#EXT-X-PROGRAM-DATE-TIME":
			next.begun, _ = time.Parse(time.RFC3339, value)
		case name == "#EXTINF":
			_, _ = fmt.Sscanf(value, "%f,", &next.duration)
		case line != "" && line[0] != '#':
			if _, err := fmt.Sscanf(line, "muxed_segment_%d_"+spool.Track+".m4s", &next.number); err == nil {
				s := next
				segments = append(segments, &s)
			}
			next = segment{complete: true, independent: true, init: next.init, lives: next.lives, component: next.component}
		}
	}
	return segments, nil
}
