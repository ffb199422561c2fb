package meetingfile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// Options say what the files have.
type Options struct {
	Ogg              bool // and not MP4; the sources have Opus
	NoAudio, NoVideo bool
}

// File describes a file. A position in it is the real time since Began.
type File struct {
	Began    int64 // in Unix nanoseconds; 0: its first source has no clock
	Duration time.Duration
	Cause    Cause // "" for the first
}

// Result describes a join.
type Result struct {
	Files []File // in the order of their creation; none if no source had media
	WebM  bool   // and not MP4, because the video is VP8, VP9 or AV1
	// Notes name the gaps and the overlaps that faults have caused.
	Notes []string
	// Faults has, for each source, why some or all of it is in no file, or nil.
	Faults []error
}

// Join writes each source at its time, with silence and a held frame between. A source without a
// clock continues the audio of the previous one. What cannot be at its time in the first file goes to
// further ones, see Cause. create makes each empty file, and the caller closes it.
//
// A damaged source costs only its own media. Any other failure is an error, after which the caller may try again.
func Join(ctx context.Context, create func() (*os.File, error), sources []Source, o Options) (result Result, err error) {
	result.Faults = make([]error, len(sources))
	parts, whole, err := probeAll(sources, result.Faults, o)
	if err != nil || whole.audio == nil || (o.NoAudio && whole.video == nil) {
		return result, err
	}
	result.WebM = !o.Ogg && webmCodec(whole) != ""

	for _, d := range plan(parts) {
		result.Notes = append(result.Notes, d.notes()...)
		if d.cause == Overlap && d.pieces[0].isBlank(ctx, whole.video != nil) {
			continue
		}

		out, err := create()
		if err != nil {
			return result, err
		}
		file, err := d.write(ctx, out, whole, o)
		if err != nil {
			return result, err
		}
		result.Files = append(result.Files, file)
	}
	return result, nil
}

// probeAll returns the sources that fit into one file, and the header of that. It notes the faults of the others.
func probeAll(sources []Source, faults []error, o Options) (parts []*part, whole header, _ error) {
	for i, s := range sources {
		h, err := probe(s)
		switch {
		case errors.Is(err, io.EOF):
		case errors.Is(err, ErrDamaged):
			faults[i] = err
		case err != nil:
			return nil, whole, err
		case whole.audio != nil && h.opus != whole.opus, o.Ogg && !h.opus:
			faults[i] = errors.New("it has another audio codec")
		case whole.video != nil && h.video != nil && h.videoEntry() != whole.videoEntry():
			faults[i] = errors.New("it has another video codec")
		default:
			parts = append(parts, &part{header: h, source: s, fault: &faults[i]})
			whole.extend(h, o)
		}
	}
	return parts, whole, nil
}

// extend keeps the first description of each track. Keyframes carry their own parameter sets.
func (h *header) extend(next header, o Options) {
	if h.audio == nil {
		h.audio, h.opus = next.audio, next.opus
	}
	if h.video == nil && !o.NoVideo {
		h.video, h.videoSize = next.video, next.videoSize
	}
}

func (d draft) notes() (notes []string) {
	if first := d.pieces[0]; d.cause == Overlap {
		return []string{fmt.Sprintf("%s, %s", Overlap, span(first.begins(), first.length()))}
	}

	for i, next := range d.pieces[1:] {
		p := d.pieces[i]
		if gap := p.gapBefore(next); gap > tolerance && p.interruptedBefore(next) {
			notes = append(notes, "an interruption has left a gap "+span(next.begins()-int64(gap), gap))
		}
	}
	return notes
}

func span(from int64, length time.Duration) string {
	return fmt.Sprintf("for %s from %s", length.Round(tolerance), TimeText(from))
}

// TimeText is a time in Unix nanoseconds as the notes have it.
func TimeText(at int64) string { return time.Unix(0, at).UTC().Format("2006-01-02T15:04:05.000Z") }

// Describe is the result of a join of one source, by what that says of itself.
func Describe(s Source) (Result, error) {
	h, err := probe(s)
	if errors.Is(err, io.EOF) {
		err = nil
	}

	result := Result{WebM: webmCodec(h) != "", Faults: []error{nil}}
	if h.duration > 0 {
		result.Files = []File{{Began: h.clock.Start, Duration: h.duration}}
	}
	return result, err
}
