// Package hlscheck validates HLS playlists against RFC 8216 and its second edition
// (draft-pantos-hls-rfc8216bis), whose section numbers it cites. It shares no code with the
// server, and refuses tags that it cannot check.
package hlscheck

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Playlist is a media playlist or, if it has Variants, a multivariant playlist.
type Playlist struct {
	Version     int
	Independent bool // EXT-X-INDEPENDENT-SEGMENTS
	Variants    []Variant

	Target, Sequence, Discontinuities, Skipped int
	PartTarget, PartHoldBack, SkipUntil        float64
	Blocks, Ended, Event                       bool
	Segments                                   []Segment // the last one may be incomplete
	Hint                                       string    // URI of the next part
}

// Variant is an EXT-X-STREAM-INF.
type Variant struct {
	URI, Codecs, Resolution string
	Bandwidth, Average      int
}

// Segment is a media segment. It has no URI while it has only parts.
type Segment struct {
	Number             int
	URI, Map           string
	Duration           float64
	Date               time.Time
	Discontinuity, Gap bool
	Parts              []Part
}

// Part is a partial segment.
type Part struct {
	URI              string
	Duration         float64
	Independent, Gap bool
}

// Duration is that of the segments and parts that the playlist lists, in seconds.
func (p *Playlist) Duration() (seconds float64) {
	for _, s := range p.Segments {
		seconds += s.length()
	}
	return seconds
}

func (s Segment) length() (seconds float64) {
	if s.URI != "" {
		return s.Duration
	}
	for _, p := range s.Parts {
		seconds += p.Duration
	}
	return seconds
}

// faults collects violations.
type faults []error

func (f *faults) unless(ok bool, section, format string, args ...any) {
	if !ok {
		*f = append(*f, fmt.Errorf("§%s: %s", section, fmt.Sprintf(format, args...)))
	}
}

type parser struct {
	Playlist
	faults
	seen    map[string]bool
	next    Segment
	timed   bool     // next has its EXTINF
	variant *Variant // that waits for its URI
	needs   int      // version
}

// Parse reads a playlist, and returns all rules that it breaks.
func Parse(text string) (*Playlist, error) {
	p := &parser{Version: 1, seen: map[string]bool{}}
	p.unless(utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return unicode.IsControl(r) && r != '\r' && r != '\n' }),
		"4.1", "invalid UTF-8, or a control character")
	lines := strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n")
	p.unless(lines[0] == "#EXTM3U", "4.4.1.1", "the first line is %q", lines[0])
	for _, line := range lines[1:] {
		p.unless(strings.TrimSpace(line) == line, "4.1", "whitespace around %q", line)
		switch name, value, _ := strings.Cut(line, ":"); {
		case strings.HasPrefix(line, "#EXT"):
			p.tag(name[1:], value)
		case line != "" && line[0] != '#':
			p.uri(line)
		}
	}
	p.unless(!p.timed && p.variant == nil, "4.4.4.1", "the last tag has no URI")
	if len(p.next.Parts) > 0 {
		p.endSegment()
	}
	p.unless(p.Version >= p.needs, "8", "version %d, but its tags need %d", p.Version, p.needs)
	if len(p.Variants) > 0 {
		for name := range p.seen {
			p.unless(slices.Contains([]string{"EXT-X-VERSION", "EXT-X-INDEPENDENT-SEGMENTS", "EXT-X-STREAM-INF"}, name), "4.4.6", "%s in a multivariant playlist", name)
		}
	} else {
		p.unless(p.seen["EXT-X-TARGETDURATION"], "4.4.3.1", "no EXT-X-TARGETDURATION")
		p.checkSegments(&p.faults)
		p.checkParts(&p.faults)
	}
	return &p.Playlist, errors.Join(p.faults...)
}

func (p *parser) tag(name, value string) {
	if !p.segmentTag(name, value) {
		p.unless(!p.seen[name] || name == "EXT-X-STREAM-INF", "4.4.3", "%s appears twice", name)
		p.playlistTag(name, value)
	}
	p.seen[name] = true
}

func (p *parser) playlistTag(name, value string) {
	early := len(p.Segments) == 0 && len(p.next.Parts) == 0 && !p.timed && !p.next.Discontinuity
	switch name {
	case "EXT-X-VERSION":
		p.Version = p.integer(value)
	case "EXT-X-INDEPENDENT-SEGMENTS":
		p.Independent = true
	case "EXT-X-TARGETDURATION":
		p.Target = p.integer(value)
	case "EXT-X-MEDIA-SEQUENCE":
		p.Sequence = p.integer(value)
		p.unless(early, "4.4.3.2", "%s follows a segment", name)
	case "EXT-X-DISCONTINUITY-SEQUENCE":
		p.Discontinuities = p.integer(value)
		p.unless(early, "4.4.3.3", "%s follows a segment or a discontinuity", name)
	case "EXT-X-PLAYLIST-TYPE":
		p.Event = true
		p.unless(value == "EVENT", "4.4.3.5", "cannot check the type %s", value)
	case "EXT-X-ENDLIST":
		p.Ended = true
	case "EXT-X-PART-INF":
		p.PartTarget = p.float(p.attributes(value, "PART-TARGET")["PART-TARGET"])
	case "EXT-X-SERVER-CONTROL":
		a := p.attributes(value)
		p.Blocks, p.PartHoldBack, p.SkipUntil = p.yes(a["CAN-BLOCK-RELOAD"]), p.float(a["PART-HOLD-BACK"]), p.float(a["CAN-SKIP-UNTIL"])
		p.unless(a["HOLD-BACK"] == "" || p.float(a["HOLD-BACK"]) >= 3*float64(p.Target), "4.4.3.8", "HOLD-BACK is below three target durations")
	case "EXT-X-SKIP":
		p.Skipped, p.needs = p.integer(p.attributes(value, "SKIPPED-SEGMENTS")["SKIPPED-SEGMENTS"]), 9
		p.unless(early, "4.4.5.2", "%s follows a segment", name)
	case "EXT-X-PRELOAD-HINT":
		a := p.attributes(value, "TYPE", "URI")
		p.Hint = p.quoted(a["URI"])
		p.unless(a["TYPE"] == "PART", "4.4.5.3", "cannot check a hint of type %q", a["TYPE"])
	case "EXT-X-STREAM-INF":
		a := p.attributes(value, "BANDWIDTH", "CODECS")
		v := Variant{Codecs: p.quoted(a["CODECS"]), Resolution: a["RESOLUTION"], Bandwidth: p.integer(a["BANDWIDTH"])}
		if a["AVERAGE-BANDWIDTH"] != "" {
			v.Average = p.integer(a["AVERAGE-BANDWIDTH"])
		}
		p.unless(v.Bandwidth > 0 && v.Bandwidth >= v.Average, "4.4.6.2", "a peak of %d bit/s with an average of %d", v.Bandwidth, v.Average)
		p.unless(v.Resolution == "" || resolutionForm.MatchString(v.Resolution), "4.2", "%q is not a resolution", v.Resolution)
		p.unless(p.variant == nil, "4.4.6.2", "%s has no URI", name)
		p.variant = &v
	default:
		p.unless(false, "4.4", "cannot check the tag %s", name)
	}
}

// segmentTag reports whether a tag is one that applies to the next segment.
func (p *parser) segmentTag(name, value string) bool {
	s := &p.next
	switch name {
	case "EXTINF":
		duration, _, comma := strings.Cut(value, ",")
		p.unless(comma && duration != "" && !p.timed, "4.4.4.1", "invalid or second EXTINF:%s", value)
		if s.Duration, p.timed = p.float(duration), true; strings.Contains(duration, ".") {
			p.needs = max(p.needs, 3)
		}
		return true
	case "EXT-X-GAP":
		s.Gap = true
		return true
	case "EXT-X-PART":
		a := p.attributes(value, "URI", "DURATION")
		s.Parts = append(s.Parts, Part{p.quoted(a["URI"]), p.float(a["DURATION"]), p.yes(a["INDEPENDENT"]), p.yes(a["GAP"])})
		p.unless(p.Hint == "", "4.4.5.3", "a part follows the hint")
		return true
	case "EXT-X-DISCONTINUITY":
		s.Discontinuity = true
	case "EXT-X-MAP":
		s.Map, p.needs = p.quoted(p.attributes(value, "URI")["URI"]), max(p.needs, 6)
	case "EXT-X-PROGRAM-DATE-TIME":
		var err error
		s.Date, err = time.Parse(time.RFC3339, value)
		p.unless(err == nil, "4.4.4.6", "%v", err)
	default:
		return false
	}
	p.unless(len(s.Parts) == 0, "4.4.4.9", "%s follows a part of its segment", name)
	return true
}

func (p *parser) uri(line string) {
	if p.variant != nil {
		p.variant.URI = line
		p.Variants, p.variant = append(p.Variants, *p.variant), nil
		return
	}
	p.unless(p.timed, "4.4.4.1", "%s has no EXTINF", line)
	p.next.URI = line
	p.endSegment()
}

func (p *parser) endSegment() {
	p.next.Number = p.Sequence + p.Skipped + len(p.Segments)
	p.Segments, p.next, p.timed = append(p.Segments, p.next), Segment{Map: p.next.Map}, false
}

var (
	attributeForm  = regexp.MustCompile(`^([A-Z0-9-]+)=("[^"]*"|[^",\s]+)(,|$)`)
	floatForm      = regexp.MustCompile(`^(\d+(\.\d+)?)?$`)
	resolutionForm = regexp.MustCompile(`^[1-9]\d*x[1-9]\d*$`)
)

func (p *parser) attributes(list string, required ...string) map[string]string {
	found := map[string]string{}
	for rest := list; rest != ""; {
		m := attributeForm.FindStringSubmatch(rest)
		if m == nil || found[m[1]] != "" || m[3] != "" && m[0] == rest {
			p.unless(false, "4.2", "invalid attribute list %q", list)
			break
		}
		found[m[1]], rest = m[2], rest[len(m[0]):]
	}
	for _, name := range required {
		p.unless(found[name] != "", "4.4", "%q lacks %s", list, name)
	}
	return found
}

func (p *parser) integer(text string) int {
	n, err := strconv.ParseUint(text, 10, 62)
	p.unless(err == nil, "4.2", "%q is not a decimal integer", text)
	return int(n)
}

// float is 0 for an attribute that is absent.
func (p *parser) float(text string) float64 {
	p.unless(floatForm.MatchString(text), "4.2", "%q is not a decimal number", text)
	n, _ := strconv.ParseFloat(text, 64)
	return n
}

func (p *parser) quoted(text string) string {
	p.unless(len(text) > 2 && text[0] == '"', "4.2", "%q is not a quoted string", text)
	return strings.Trim(text, `"`)
}

func (p *parser) yes(text string) bool {
	p.unless(text == "" || text == "YES", "4.2", "%q is not YES", text)
	return text == "YES"
}
