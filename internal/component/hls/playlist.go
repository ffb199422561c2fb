package hls

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component/mp4"
)

// track is the media playlist's name: what the released Fishjam image calls it.
const track = "g2QABXZpZGVv"

// Names of the files that players ask for.
const (
	indexName = "index.m3u8"
	mediaName = track + ".m3u8"
	deltaName = track + "_delta.m3u8"
)

func initName(n int) string    { return fmt.Sprintf("muxed_header_%s_part_%d.mp4", track, n) }
func segmentName(n int) string { return fmt.Sprintf("muxed_segment_%d_%s.m4s", n, track) }
func partName(n, part int) string {
	return fmt.Sprintf("muxed_segment_%d_%s_%d_part.m4s", n, track, part)
}

// Durations in seconds that playlists tell.
const (
	targetDuration = 6
	partTarget     = 0.55
	skipAfter      = 6 * targetDuration
)

// listing says which form of the media playlist is wanted.
type listing struct {
	lowLatency bool // with parts
	delta      bool // without old segments
	ended      bool
}

// segmentsWithParts is of how many segments, the newest ones, parts are listed and kept.
const segmentsWithParts = 4

// mediaPlaylist lists segments; left is how many discontinuities came before them.
func mediaPlaylist(segments []*segment, left int, l listing) string {
	var b strings.Builder
	version, skipped := 7, 0
	length := 0.0
	for _, s := range segments {
		length += s.duration
	}
	long := l.lowLatency && length > skipAfter
	if l.delta && long {
		version = 9
		for rest := length; skipped < len(segments)-1 && rest-segments[skipped].duration >= skipAfter; skipped++ {
			rest -= segments[skipped].duration
		}
	}
	fmt.Fprintf(&b, "#EXTM3U\n#EXT-X-VERSION:%d\n#EXT-X-TARGETDURATION:%d\n", version, targetDuration)
	if l.ended {
		fmt.Fprintf(&b, "%s%d\n", versionMark, recordingVersion)
	}
	if l.lowLatency {
		fmt.Fprintf(&b, "#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES,PART-HOLD-BACK=%.2f", 3*partTarget)
		if long {
			fmt.Fprintf(&b, ",CAN-SKIP-UNTIL=%d", skipAfter)
		}
		fmt.Fprintf(&b, "\n#EXT-X-PART-INF:PART-TARGET=%.2f\n", partTarget)
	}
	first := 0
	if len(segments) > 0 {
		first = segments[0].number
	}
	fmt.Fprintf(&b, "#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-DISCONTINUITY-SEQUENCE:%d\n", first, left)
	if skipped > 0 {
		fmt.Fprintf(&b, "#EXT-X-SKIP:SKIPPED-SEGMENTS=%d\n", skipped)
	}
	for i := skipped; i < len(segments); i++ {
		var previous *segment
		if i > 0 {
			previous = segments[i-1]
		}
		segments[i].listAfter(&b, previous, l.lowLatency && i >= len(segments)-segmentsWithParts)
	}
	switch {
	case l.ended:
		b.WriteString(endList)
	case l.lowLatency && len(segments) > 0:
		s := segments[len(segments)-1]
		next := partName(s.number, len(s.parts))
		if s.complete {
			next = partName(s.number+1, 0)
		}
		fmt.Fprintf(&b, "#EXT-X-PRELOAD-HINT:TYPE=PART,URI=\"%s\"\n", next)
	}
	return b.String()
}

// listAfter writes the entry of a segment. previous is nil for the first of a playlist.
func (s *segment) listAfter(b *strings.Builder, previous *segment, parts bool) {
	if previous != nil && s.discontinuity {
		b.WriteString("#EXT-X-DISCONTINUITY\n")
	}
	if previous == nil || s.init != previous.init {
		fmt.Fprintf(b, "#EXT-X-MAP:URI=\"%s\"\n", initName(s.init))
	}
	if parts || s.complete {
		fmt.Fprintf(b, "#EXT-X-PROGRAM-DATE-TIME:%s\n", s.begun.UTC().Format("2006-01-02T15:04:05.000Z"))
	}
	if parts {
		for i, p := range s.parts {
			independent := ""
			if p.Independent {
				independent = ",INDEPENDENT=YES"
			}
			fmt.Fprintf(b, "#EXT-X-PART:DURATION=%.5f,URI=\"%s\"%s\n", p.Duration, partName(s.number, i), independent)
		}
	}
	if s.complete {
		if s.missing {
			b.WriteString("#EXT-X-GAP\n")
		}
		fmt.Fprintf(b, "#EXTINF:%.5f,\n%s\n", s.duration, segmentName(s.number))
	}
}

// indexPlaylist leads players to the media playlist.
func indexPlaylist(header *mp4.Header, segments []*segment) string {
	size, length, most, frames := 0, 0.0, 0.0, 0
	independent := true
	for _, s := range segments {
		if s.duration <= 0 {
			continue
		}
		size, length, frames = size+s.size, length+s.duration, frames+1
		most = max(most, float64(s.size)*8/s.duration)
		independent = independent && s.independent
	}
	average := float64(size) * 8 / max(length, 0.1)
	text := "#EXTM3U\n#EXT-X-VERSION:7\n"
	if independent {
		text += "#EXT-X-INDEPENDENT-SEGMENTS\n"
	}
	return text + fmt.Sprintf("#EXT-X-STREAM-INF:BANDWIDTH=%d,AVERAGE-BANDWIDTH=%d,RESOLUTION=%dx%d,CODECS=\"%s\"\n%s",
		int(math.Ceil(most)), int(math.Ceil(average)), header.Width, header.Height, header.Codecs, mediaName)
}

// The format of recordings: see docs/formats.md. To players, the mark is a comment.
const (
	versionMark      = "#FJORD-RECORDING:"
	recordingVersion = 1
)

// errNewer says that a recording cannot be added to.
var errNewer = errors.New("the recording is of a newer version of Fjord")

// readPlaylist reads the segments of a playlist that mediaPlaylist has written, so that a
// recording can go on.
func readPlaylist(text string) (segments []*segment, err error) {
	next := segment{complete: true, independent: true}
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		name, value, _ := strings.Cut(line, ":")
		switch {
		case name+":" == versionMark && value != strconv.Itoa(recordingVersion):
			return nil, errNewer
		case name == "#EXT-X-DISCONTINUITY":
			next.discontinuity = true
		case name == "#EXT-X-GAP":
			next.missing = true
		case name == "#EXT-X-MAP":
			_, _ = fmt.Sscanf(value, "URI=\"muxed_header_"+track+"_part_%d.mp4\"", &next.init)
		case name == "#EXT-X-PROGRAM-DATE-TIME":
			next.begun, _ = time.Parse(time.RFC3339, value)
		case name == "#EXTINF":
			_, _ = fmt.Sscanf(value, "%f,", &next.duration)
		case line != "" && line[0] != '#':
			if _, err := fmt.Sscanf(line, "muxed_segment_%d_"+track+".m4s", &next.number); err == nil {
				s := next
				segments = append(segments, &s)
			}
			next = segment{complete: true, independent: true, init: next.init}
		}
	}
	return segments, nil
}
