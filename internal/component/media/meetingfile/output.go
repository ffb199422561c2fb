package meetingfile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/mediafile"
)

// silentChunk is the number of units of silence that a container gets at once.
const silentChunk = 1024

// container writes samples whose times continue through all sources.
type container interface {
	add(video, audio []sample) error
	finish() error
}

// output writes the pieces of one file. It lays audio end to end, as players do, and keeps it at its
// time with silence. A frame lasts until the next, so a gap in the video needs nothing.
type output struct {
	container
	whole   header
	noAudio bool

	origin             int64 // the time of position 0; 0: not known yet
	audioEnd, videoEnd int64
}

// write writes a draft into an empty file.
func (d draft) write(ctx context.Context, file *os.File, whole header, o Options) (File, error) {
	first := d.pieces[0]
	out := output{whole: whole, noAudio: o.NoAudio, origin: d.began()}

	switch codec := webmCodec(whole); {
	case o.Ogg:
		out.container = newOgg(file)
	case codec != "":
		out.container = newWebM(file, codec)
	default:
		whole.duration = d.indexedTime()
		m, err := newMP4(file, whole, o.NoAudio)
		if err != nil {
			return File{}, err
		}
		defer m.close()
		out.container = m
	}

	if codec := whole.videoCodec(); o.NoAudio && codec != "" {
		frame, err := d.fullSize(ctx, codec)
		if frame != nil {
			err = out.add([]sample{{key: true, data: frame}}, nil)
		}
		if err != nil {
			return File{}, err
		}
	}

	for _, p := range d.pieces {
		if err := out.copy(ctx, p, out.place(p, p == first)); err != nil {
			return File{}, err
		}
	}

	duration := max(ticks(out.audioEnd, audioRate), ticks(out.videoEnd, videoRate))
	return File{Began: d.began(), Duration: duration, Cause: d.cause}, out.finish()
}

// began is 0 if it is unknown.
func (d draft) began() int64 {
	if first := d.pieces[0]; first.timed() {
		return first.begins()
	}
	return 0
}

// indexedTime is a duration of media whose index is as large as that of the draft. A gap has no frames.
func (d draft) indexedTime() (sum time.Duration) {
	for i, p := range d.pieces {
		sum += p.length()
		if i > 0 {
			sum += max(0, d.pieces[i-1].gapBefore(p)) / 4
		}
	}
	return sum
}

// place returns what is added to the positions of a piece, in the ticks of audio.
func (w *output) place(p piece, first bool) int64 {
	end := w.audioEnd
	if w.noAudio { // after a crash, the silence beside a copied video is shorter than that
		end = max(end, w.videoEnd*audioRate/videoRate)
	}
	adjacent := end - max(p.audioStart, inTicks(p.from, audioRate))
	if !p.timed() {
		return adjacent
	}

	if w.origin == 0 { // the parts before it have no clock
		w.origin = p.start - int64(ticks(adjacent, audioRate))
	}
	exact := inTicks(time.Duration(p.start-w.origin), audioRate)
	if first || w.noAudio || exact-adjacent > inTicks(tolerance, audioRate) {
		return exact
	}
	return adjacent
}

// copy notes damage as the fault of the part.
func (w *output) copy(ctx context.Context, p piece, offset int64) error {
	err := p.read(ctx, func(video, audio []sample) error {
		if w.whole.video == nil {
			video = nil
		}
		for i := range video {
			video[i].at += offset * videoRate / audioRate
			w.videoEnd = max(w.videoEnd, video[i].at+video[i].duration)
		}

		if len(audio) > 0 {
			if err := w.fill(audio[0].at + offset); err != nil {
				return err
			}
		}
		return w.add(video, w.lay(audio))
	})

	if errors.Is(err, ErrDamaged) {
		*p.fault = fmt.Errorf("%w after %s", err, ticks(w.audioEnd-offset, audioRate).Round(time.Second))
		return nil
	}
	return err
}

// lay puts audio at the end of the file.
func (w *output) lay(audio []sample) []sample {
	for i := range audio {
		audio[i].at = w.audioEnd
		w.audioEnd += audio[i].duration
	}
	return audio
}

// fill adds silence up to a position, to the nearest unit.
func (w *output) fill(until int64) error {
	damaged := until-w.audioEnd > inTicks(2*maxPause, audioRate) // the plan has no such gap
	if w.noAudio || damaged {
		w.audioEnd = until
		return nil
	}

	silence := mediafile.AACSilence
	if w.whole.opus {
		silence = mediafile.OpusSilence
	}

	for left := (until - w.audioEnd + silence.Samples/2) / silence.Samples; left > 0; left -= silentChunk {
		units := make([]sample, min(left, silentChunk))
		for i := range units {
			units[i] = sample{duration: silence.Samples, key: true, data: silence.Data}
		}
		if err := w.add(nil, w.lay(units)); err != nil {
			return err
		}
	}
	return nil
}

func ticks(n, rate int64) time.Duration {
	return time.Duration(n/rate)*time.Second + time.Duration(n%rate)*time.Second/time.Duration(rate)
}

// inTicks is the reverse of ticks.
func inTicks(d time.Duration, rate int64) int64 {
	return int64(d/time.Second)*rate + int64(d%time.Second)*rate/int64(time.Second)
}
