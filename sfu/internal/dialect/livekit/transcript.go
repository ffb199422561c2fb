package livekit

import (
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// LiveKit's agents transcribe in text streams of two shapes. The text of a user has a new stream for each
// revision of a segment. That of the agent itself has one stream for a segment, with a chunk for each addition.

// The topic of those streams, and their attributes.
const (
	transcriptionTopic = "lk.transcription"
	segmentAttribute   = "lk.segment_id"
	trackAttribute     = "lk.transcribed_track_id"
	finalAttribute     = "lk.transcription_final"
)

const (
	// maxTranscripts is how many streams of an agent may be open. A further one replaces the oldest.
	maxTranscripts = 64
	// maxTranscriptInput bounds what is decoded at once, and what waits for the end of a line or of a compressed stream.
	maxTranscriptInput = 64 << 10
)

// segment is a caption in LiveKit's terms.
type segment struct {
	Identity, TrackSID string
	ID, Text           string
	Final              bool
	To                 []string
}

// split finishes segments of the largest size, until the rest fits into a caption. Equal texts give equal ids.
func (s *segment) split(parts *int) (list []segment) {
	part := func(text string, final bool) segment {
		p := *s
		if *parts > 0 {
			p.ID = fmt.Sprintf("%s+%d", s.ID, *parts)
		}
		p.Text, p.Final = text, final
		return p
	}

	for len(s.Text) > dialect.MaxCaptionText {
		end := dialect.MaxCaptionText
		for !utf8.RuneStart(s.Text[end]) {
			end--
		}
		if space := strings.LastIndexByte(s.Text[:end], ' '); space > end/2 {
			end = space + 1
		}
		list = append(list, part(s.Text[:end], true))
		s.Text = s.Text[end:]
		*parts++
	}
	return append(list, part(s.Text, s.Final))
}

// transcript is an open stream. It crosses between nodes as JSON.
type transcript struct {
	Stream        string
	Segment       segment // with the text since the last of Parts
	Parts, Chunks int
	Declares      bool // the sender has set finalAttribute
	Compressed    bool
	Undecoded     []byte
	// Decided says that the first text has shown whether the stream has a JSON object on each line.
	Decided, Lines bool
}

// transcripts reads the streams of one agent. Any goroutine may use it.
type transcripts struct {
	mu   sync.Mutex
	open []*transcript // oldest first
}

func isTranscription(h *lkpb.DataStreamHeader) bool {
	return h.GetTopic() == transcriptionTopic && h.GetTextHeader() != nil && h.EncryptionType == lkpb.Encryption_NONE
}

// read takes a signed packet, and returns the segments that it changes.
func (t *transcripts) read(p *lkpb.DataPacket) []segment {
	t.mu.Lock()
	defer t.mu.Unlock()
	if h := p.GetStreamHeader(); isTranscription(h) {
		return t.begin(p, h)
	}

	chunk, trailer := p.GetStreamChunk(), p.GetStreamTrailer()
	id := cmp.Or(chunk.GetStreamId(), trailer.GetStreamId())
	at := slices.IndexFunc(t.open, func(s *transcript) bool { return s.Stream == id })
	if at < 0 {
		return nil
	}

	s := t.open[at]
	if trailer == nil && len(s.Undecoded)+len(chunk.GetContent()) <= maxTranscriptInput {
		return s.add(chunk.GetContent())
	}
	t.open = slices.Delete(t.open, at, at+1)
	return s.end(trailer.GetAttributes(), trailer == nil || trailer.Reason != "")
}

func (t *transcripts) begin(p *lkpb.DataPacket, h *lkpb.DataStreamHeader) []segment {
	s := &transcript{Stream: h.StreamId, Compressed: h.Compression != lkpb.DataStreamCompressionType_NONE, Segment: segment{
		Identity: p.ParticipantIdentity, TrackSID: h.Attributes[trackAttribute], ID: cmp.Or(h.Attributes[segmentAttribute], h.StreamId), To: p.DestinationIdentities,
	}}
	s.declare(h.Attributes)
	if h.InlineContent != nil {
		s.Undecoded = h.InlineContent[:min(len(h.InlineContent), maxTranscriptInput)]
		return s.end(nil, false)
	}
	if s.Stream == "" {
		return nil
	}

	// A new revision replaces one that is still open.
	t.open = slices.DeleteFunc(t.open, func(o *transcript) bool {
		isSameSegment := o.Segment.ID == s.Segment.ID && o.Segment.Identity == s.Segment.Identity && slices.Equal(o.Segment.To, s.Segment.To)
		return o.Stream == s.Stream || isSameSegment
	})
	if len(t.open) == maxTranscripts {
		t.open = slices.Delete(t.open, 0, 1)
	}
	t.open = append(t.open, s)
	return nil
}

// swap replaces the open streams, for a move.
func (t *transcripts) swap(open []*transcript) []*transcript {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open, open = open, t.open
	return open
}

func (s *transcript) declare(attributes map[string]string) {
	if value, ok := attributes[finalAttribute]; ok {
		s.Declares, s.Segment.Final = true, value == "true" || value == "1"
	}
}

func (s *transcript) add(content []byte) []segment {
	s.Undecoded = append(s.Undecoded, content...)
	if s.Compressed {
		return nil
	}

	s.Chunks++
	text := s.decode(false)
	if text == "" {
		return nil
	}
	s.Segment.Text += text
	return s.Segment.split(&s.Parts)
}

func (s *transcript) end(attributes map[string]string, aborted bool) []segment {
	if s.Compressed {
		s.Undecoded, _ = io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(s.Undecoded)), maxTranscriptInput)) // what precedes an error counts
	}

	// The Node SDK cannot mark the end of a stream of additions as final.
	wasFinal := s.Segment.Final
	s.declare(attributes)
	s.Segment.Final = s.Segment.Final || !s.Declares || aborted || s.Chunks > 1

	text := s.decode(true)
	if text == "" && (s.Segment.Text == "" || s.Segment.Final == wasFinal) {
		return nil
	}
	s.Segment.Text += text
	return s.Segment.split(&s.Parts)
}

// decode takes the whole characters or lines of Undecoded, or all of it.
func (s *transcript) decode(all bool) string {
	if start := bytes.TrimSpace(s.Undecoded); !s.Decided && len(start) > 0 {
		s.Decided, s.Lines = true, bytes.HasPrefix(start, []byte(`{"`))
	}

	end := len(s.Undecoded)
	switch {
	case all:
	case s.Lines:
		end = bytes.LastIndexByte(s.Undecoded, '\n') + 1
	default:
		end = wholeRunes(s.Undecoded)
	}
	text := strings.ToValidUTF8(string(s.Undecoded[:end]), "\uFFFD")
	s.Undecoded = bytes.Clone(s.Undecoded[end:])
	if s.Lines {
		return unwrapLines(text)
	}
	return text
}

// wholeRunes is the length without a last character that is incomplete.
func wholeRunes(b []byte) int {
	for i := len(b) - 1; i >= max(0, len(b)-utf8.UTFMax); i-- {
		if utf8.RuneStart(b[i]) && !utf8.FullRune(b[i:]) {
			return i
		}
	}
	return len(b)
}

// unwrapLines reads the output of an agent with json_format. Other lines stay as they are.
func unwrapLines(lines string) string {
	var text strings.Builder
	for line := range strings.Lines(lines) {
		var timed struct{ Text *string }
		if json.Unmarshal([]byte(line), &timed) == nil && timed.Text != nil {
			line = *timed.Text
		}
		text.WriteString(line)
	}
	return text.String()
}
