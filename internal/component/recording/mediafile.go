package recording

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mediafile"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/sfu"
)

// mediaFile is a playable file of a recording, with its entry in the report.
type mediaFile struct {
	recording *recording
	stem      string // of its name
	unlisted  bool   // it has no entry in the report
	person    string // whose it is, for the report
	// began, if set, learns the time of the first sample, in Unix nanoseconds.
	began func(int64)

	codec atomic.Pointer[string] // of its video; nil: it has none

	mu     durable.Mutex
	writer *mediafile.Writer
	name   string
	file   *store.Appender // nil until there is media
	// video and audio describe the first frame of each kind.
	video, audio *track
	newest       int64
}

func newMediaFile(r *recording, stem string, o mediafile.Options) *mediaFile {
	f := &mediaFile{recording: r, stem: stem}
	o.Storage = f
	f.writer = mediafile.NewWriter(o)
	return f
}

// Replace implements mediafile.Storage. f.mu is held.
func (f *mediaFile) Replace(extension string, fill func(mediafile.File) error) error {
	folder, name := f.recording.folder, f.stem+extension
	file, err := folder.createWhole(name, f.file != nil, func(file *store.Appender) error { return fill(file) })
	if err != nil {
		return err
	}
	if f.file != nil {
		err = folder.close(f.file)
	}
	if f.file != nil && name != f.name {
		f.recording.report.remove(f.name)
		folder.remove(f.name)
	}
	f.name, f.file = name, file
	return err
}

// takesCodec reports whether the file has no video yet, or one of this codec. It does not wait for a writer.
func (f *mediaFile) takesCodec(codec string) bool {
	own := f.codec.Load()
	return own == nil || strings.EqualFold(*own, codec)
}

// copy writes the frames of an input. When ctx is done, it writes those that have arrived.
// Until await returns, the packets stay in the tap's queue. If it reports false, they are dropped.
func (g *gate) copy(ctx context.Context, in *component.Input, await func() bool, write func(component.Frame) error) error {
	defer run.OnDone(ctx, run.EndNode, in.Stop)()
	if !await() {
		return nil
	}

	for {
		frames, err := in.Read(context.WithoutCancel(ctx))
		for _, frame := range frames {
			due, failure := g.pass(unit{timestamp: frame.Timestamp, at: frame.At, key: frame.Key, write: func(at int64) error {
				frame.At = at
				return write(frame)
			}})
			if err = cmp.Or(err, failure); due {
				in.RequestKeyFrame()
			}
		}
		if err != nil {
			return cmp.Or(g.close(ctx), err)
		}
	}
}

// add leaves damaged video and late audio out, which is no failure of the recording.
func (f *mediaFile) add(in *component.Input, frame component.Frame) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	t := in.Track()
	f.newest = max(f.newest, frame.At)
	describe := func(first **track) {
		if *first == nil {
			*first = new(newTrack(f.recording.seat, t, frame.Timestamp, frame.At))
			if f.began != nil {
				f.began((*first).Wallclock)
			}
		}
	}
	if t.Kind() == sfu.Audio {
		describe(&f.audio)
		speaks, known := t.Speech()
		err := f.writer.AddAudio(frame.At, frame.Data, mediafile.OpusDuration(frame.Data), known && !speaks)
		if errors.Is(err, mediafile.ErrLate) {
			in.CountLate()
			return nil
		}
		return err
	}
	due, err := f.writer.AddVideo(t.Config().Codec, frame)
	if due {
		in.RequestKeyFrame()
	}
	if f.video == nil && f.writer.VideoCodec() != "" {
		f.codec.Store(new(f.writer.VideoCodec()))
		describe(&f.video)
	}
	var problem error
	if errors.Is(err, mediafile.ErrDamaged) {
		problem, err = err, nil
	}
	f.recording.problems.ReportVideo(t.Owner(), problem)
	return err
}

func (f *mediaFile) flush() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	defer f.list()
	return f.writer.Flush()
}

func (f *mediaFile) close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.writer.Close()
	if f.list(); f.file != nil {
		err = cmp.Or(err, f.recording.folder.close(f.file))
	}
	return err
}

// list updates the report. The entry is that of the video, or else of the audio, extended to the
// length of the file.
func (f *mediaFile) list() {
	first := cmp.Or(f.video, f.audio)
	if f.file == nil || first == nil || f.unlisted {
		return
	}
	first.Identity = cmp.Or(f.recording.seat.Identity(first.Origin), first.Identity) // it may have left
	entry := first.spanning(f.writer.Start(), f.newest)
	if entry.Name = f.person; f.video != nil && f.audio != nil {
		entry.Encoding += "," + f.audio.Encoding
	}
	f.recording.report.add(f.name, entry)
}
