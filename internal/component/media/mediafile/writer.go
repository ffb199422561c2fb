// Package mediafile writes one video and one audio track into a file that plays while it grows and
// after a crash: fragmented MP4 for H.264 and H.265, WebM for VP8, VP9 and AV1.
package mediafile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
)

// Errors after which a Writer stays usable. Any other ends it.
var (
	// ErrDamaged says that video is left out until its next valid keyframe.
	ErrDamaged = errors.New("invalid keyframe")
	// ErrLate says that an audio packet was dropped because its place is filled.
	ErrLate = errors.New("audio arrived too late")
)

const (
	// FlushPeriod is how often the user of a Writer calls Flush.
	FlushPeriod = 500 * time.Millisecond
	// keyFramePeriod is how often a keyframe is due, so that players can seek.
	keyFramePeriod = 6 * time.Second
	// maxStretch is how much earlier than its time the first frame may be shown.
	maxStretch = 500 * time.Millisecond
	// lastFrame is the duration of a frame that has no successor.
	lastFrame = time.Second / 30
	// After muteFlushes calls of Flush without audio, silence follows the video at a distance of
	// muteDelay. Counting calls, not time, keeps a stall of the process from looking like a mute.
	muteFlushes = 4
	muteDelay   = 2 * time.Second
	// lateAudio is the overlap from which skipped audio is a loss, and not a correction of drift.
	lateAudio = 200 * time.Millisecond
	// maxPending and maxPendingBytes bound what waits for Flush.
	maxPending      = 1024
	maxPendingBytes = 8 << 20
)

// File is what a Writer writes into.
type File interface {
	// Append adds a unit whole or not at all.
	Append(unit []byte) error
	io.ReaderAt
	io.WriterAt
}

// Storage has the file of a Writer.
type Storage interface {
	// Replace creates a file with an extension, such as ".mp4", and calls fill. If that succeeds,
	// the file replaces the earlier one, which stays readable until then.
	Replace(extension string, fill func(File) error) error
}

// Options say what a Writer writes.
type Options struct {
	Storage Storage
	WebM    bool         // is the container until the video decides it
	Audio   codecs.Codec // of 48 kHz; nil: Opus
	// AlwaysMP4 keeps that container also for VP8, VP9 and AV1, which fewer players open in it.
	AlwaysMP4 bool
	// NoAudio leaves the audio track out of a WebM file.
	NoAudio bool
	// Clock, if set, gives an MP4 file its Clock. It gets the time of position 0, and is asked at each Flush.
	Clock func(start int64) Clock
}

// sample is a video frame or an audio packet, at a time since the start of the file.
type sample struct {
	at, duration time.Duration
	key          bool
	data         []byte
}

// Writer writes a file, from its first frame or packet on. Times are those of the room's clock.
// The file always has an audio track, so that a microphone can start late. It is not safe for
// concurrent use.
type Writer struct {
	options Options
	output  output
	err     error

	begun bool
	start int64

	track       videoTrack
	newest      *sample // the frame whose duration is not known yet
	provisional bool    // it is in the file already
	keyAt       time.Duration
	hasVideo    bool // since the last Flush

	placed timeline.Audio
	mute   int // calls of Flush since the last audio
}

// NewWriter makes one that has not created its file yet.
func NewWriter(o Options) *Writer {
	w := &Writer{options: o}
	if o.Clock != nil {
		w.output.clock = func() Clock { return o.Clock(w.start) }
	}
	return w
}

// Start is the time of the file's beginning.
func (w *Writer) Start() int64 { return w.start }

// VideoCodec is that of the file's video, or "" before its first keyframe.
func (w *Writer) VideoCodec() string {
	if w.output.video == nil {
		return ""
	}
	return w.track.codec
}

// since converts a time. The first one is the start of the file.
func (w *Writer) since(at int64) time.Duration {
	if !w.begun {
		w.begun, w.start = true, at
	}
	return time.Duration(at - w.start)
}

// AddVideo takes the next frame, and reports whether a keyframe is due.
func (w *Writer) AddVideo(codec string, f component.Frame) (due bool, err error) {
	if have := w.VideoCodec(); have != "" && !strings.EqualFold(have, codec) {
		return false, fmt.Errorf("%w: it is %s in a file of %s", ErrDamaged, codec, have)
	}
	data, info, err := w.track.add(codec, f)
	switch {
	case w.err != nil:
		return false, w.err
	case err != nil:
		return true, fmt.Errorf("%w: %w", ErrDamaged, err)
	case data == nil || w.output.video == nil && !f.Key:
		return w.output.video == nil, nil
	}
	next := sample{at: w.since(f.At), duration: lastFrame, key: f.Key, data: data}
	if w.output.video == nil {
		w.beginVideo(info, &next)
	}
	if w.newest != nil {
		next.at = max(next.at, w.newest.at+time.Millisecond)
		w.endFrame(next.at)
	}
	if w.newest, w.hasVideo = &next, true; f.Key {
		w.keyAt = next.at
	}
	w.limitPending()
	return next.at-w.keyAt >= keyFramePeriod, w.err
}

// beginVideo adds the video track. What precedes its first frame is black where that is possible.
func (w *Writer) beginVideo(info *videoInfo, first *sample) {
	var lead []sample
	if first.at <= maxStretch {
		first.at = 0
	} else if info.black != nil {
		lead = []sample{{duration: first.at, key: true, data: info.black()}}
	}
	w.fail(w.output.addVideoTrack(w.options, info, lead))
}

// endFrame gives the newest frame its duration. Some players add up durations and ignore the
// times of fragments, so one that is in the file already is corrected there.
func (w *Writer) endFrame(at time.Duration) {
	if w.newest.duration = at - w.newest.at; w.provisional {
		w.fail(w.output.correct(*w.newest))
	} else {
		w.output.queueVideo(*w.newest)
	}
	w.provisional = false
}

// AddAudio takes the next packet, and keeps its data. It fills the gap before it with silence. To
// stay in sync it skips packets, quiet ones first.
func (w *Writer) AddAudio(at int64, data []byte, duration time.Duration, quiet bool) error {
	if w.err != nil || duration <= 0 {
		return w.err
	}
	if w.begun && at < w.start && w.placed.End == 0 && w.output.file == nil {
		w.startEarlier(min(time.Duration(w.start-at), maxStretch))
	}
	from, position := time.Duration(w.placed.End), w.since(at)
	gap, keep := w.placed.Place(int64(position), duration, quiet)
	if w.mute = 0; !keep && from > 0 && from-position > lateAudio {
		return ErrLate
	}
	if keep {
		w.fill(from, gap)
		w.output.queueAudio(sample{at: from + gap, duration: duration, key: true, data: data})
		w.limitPending()
	}
	return w.err
}

// startEarlier makes room for audio that began before the video and was read after it.
func (w *Writer) startEarlier(by time.Duration) {
	w.start, w.keyAt = w.start-int64(by), w.keyAt+by
	if frames := w.output.frames; len(frames) > 0 {
		frames[0].duration += by
		for i := range frames[1:] {
			frames[1+i].at += by
		}
		w.newest.at += by
	}
}

func (w *Writer) fill(from, gap time.Duration) {
	if w.options.Audio == nil {
		w.queueSilence(OpusSilence, from, gap)
		return
	}

	// The mix has no gaps unless the process has stood still. Some players would skip that time.
	if _, aac := w.options.Audio.(*codecs.MPEG4Audio); aac && gap > maxStretch {
		w.queueSilence(AACSilence, from, gap)
	}
	if gap > 0 { // a new fragment states its own time
		w.fail(w.output.flush(w.options))
	}
}

// queueSilence adds as many units as fit a gap.
func (w *Writer) queueSilence(s Silence, from, gap time.Duration) {
	duration := audioTime(uint64(s.Samples))
	for at := from; at+duration <= from+gap && w.err == nil; at += duration {
		w.output.queueAudio(sample{at: at, duration: duration, key: true, data: s.Data})
		w.limitPending()
	}
}

func (w *Writer) fillUntil(at time.Duration) {
	if w.options.NoAudio {
		return
	}
	from := time.Duration(w.placed.End)
	w.fill(from, w.placed.Fill(int64(at)))
}

func (w *Writer) limitPending() {
	if o := &w.output; w.err == nil && (len(o.frames)+len(o.packets) >= maxPending || o.pendingBytes >= maxPendingBytes) {
		w.fail(o.flush(w.options))
	}
}

func (w *Writer) fail(err error) { w.err = cmp.Or(w.err, err) }

// Flush writes what has arrived. The newest frame waits for one more call.
func (w *Writer) Flush() error {
	if w.mute++; w.mute > muteFlushes && w.newest != nil {
		w.fillUntil(w.newest.at - muteDelay)
	}
	if w.err == nil {
		w.fail(w.output.flush(w.options))
	}
	if w.err == nil && w.newest != nil && !w.hasVideo && !w.provisional {
		w.provisional = true
		w.fail(w.output.writeAlone(w.options, *w.newest))
	}
	if w.err == nil && w.output.clock != nil && w.output.file != nil { // it runs during a mute too
		w.fail(w.output.writeHeader())
	}
	w.hasVideo = false
	return w.err
}

// Close writes the rest and the index. It does not close the File.
func (w *Writer) Close() error {
	if w.newest != nil && w.err == nil {
		end := w.newest.at + lastFrame
		w.endFrame(end)
		w.fillUntil(end)
		w.newest = nil
	}
	if w.err == nil {
		w.fail(w.output.finish(w.options))
	}
	return w.err
}
