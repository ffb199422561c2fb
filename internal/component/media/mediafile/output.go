package mediafile

import (
	"slices"
	"time"
)

// container is a file format.
type container interface {
	extension() string
	// header has the same length whatever the duration, and after trailer.
	header(duration time.Duration) ([]byte, error)
	// fragment holds samples within maxFragment of each other, and begins at an offset of the file.
	fragment(video, audio []sample, offset int64) ([]byte, error)
	// corrected is a fragment of one frame with another duration, or nil if it stores none.
	corrected(fragment []byte, frame sample) ([]byte, error)
	// audio reads a fragment back.
	audio(fragment []byte) ([]sample, error)
	trailer(offset int64) ([]byte, error)
}

// maxFragment is the longest time that a fragment covers.
const maxFragment = 2 * time.Second

// output cuts samples into the fragments of a file.
type output struct {
	video           *videoInfo // nil: there is none yet
	frames, packets []sample   // not written yet
	pendingBytes    int

	clock     func() Clock // nil: the file has none
	file      File         // nil: not created yet
	container container
	size      int64
	duration  time.Duration
	// bounds are the offsets of the fragments while there is no video, and the end of the last.
	bounds []int64

	alone   []byte // the fragment of the last writeAlone
	aloneAt int64
}

func (o *output) queueVideo(s sample) {
	o.frames, o.pendingBytes = append(o.frames, s), o.pendingBytes+len(s.data)
}

func (o *output) queueAudio(s sample) {
	o.packets, o.pendingBytes = append(o.packets, s), o.pendingBytes+len(s.data)
}

// create makes the file with its header, and calls fill.
func (o *output) create(options Options, fill func() error) error {
	webm := options.WebM
	if o.video != nil {
		webm = o.video.webmID != "" && !options.AlwaysMP4
	}
	if webm {
		o.container = &webmFile{video: o.video, noAudio: options.NoAudio}
	} else {
		o.container = &mp4File{video: o.video, audioCodec: options.Audio, clock: o.clock}
	}
	header, err := o.container.header(0)
	if err != nil {
		return err
	}
	return options.Storage.Replace(o.container.extension(), func(f File) error {
		o.file, o.size, o.bounds = f, 0, nil
		if err := o.append(header); err != nil {
			return err
		}
		return fill()
	})
}

// addVideoTrack copies the audio that is written into a new file, because the header lists the
// tracks and the video decides the container. Audio is small: about 15 MB an hour.
func (o *output) addVideoTrack(options Options, video *videoInfo, lead []sample) error {
	old := *o
	if o.video = video; o.file == nil {
		o.frames = lead
		return nil
	}
	return o.create(options, func() error {
		for i := 1; i < len(old.bounds); i++ {
			data := make([]byte, old.bounds[i]-old.bounds[i-1])
			if _, err := old.file.ReadAt(data, old.bounds[i-1]); err != nil {
				return err
			}
			packets, err := old.container.audio(data)
			if err != nil {
				return err
			}
			if _, err := o.write(lead, packets); err != nil {
				return err
			}
			lead = nil
		}
		return nil
	})
}

func (o *output) append(unit []byte) error {
	if err := o.file.Append(unit); err != nil {
		return err
	}
	if o.size += int64(len(unit)); o.video == nil {
		o.bounds = append(o.bounds, o.size)
	}
	return nil
}

func (o *output) write(frames, packets []sample) ([]byte, error) {
	for _, s := range slices.Concat(frames, packets) {
		o.duration = max(o.duration, s.at+s.duration)
	}
	fragment, err := o.container.fragment(frames, packets, o.size)
	if err != nil {
		return nil, err
	}
	return fragment, o.append(fragment)
}

// update runs write on the file, which it creates if need be, and then states the new duration.
func (o *output) update(options Options, write func() error) error {
	do := write
	if o.file == nil {
		do = func() error { return o.create(options, write) }
	}
	if err := do(); err != nil {
		return err
	}
	return o.writeHeader()
}

func (o *output) writeHeader() error {
	header, err := o.container.header(o.duration)
	if err == nil {
		_, err = o.file.WriteAt(header, 0)
	}
	return err
}

// flush writes the queued samples. Each keyframe begins a fragment, where players can seek to.
func (o *output) flush(options Options) error {
	frames, packets := o.frames, o.packets
	if o.frames, o.packets, o.pendingBytes = nil, nil, 0; len(frames)+len(packets) == 0 {
		return nil
	}
	return o.update(options, func() error {
		for len(frames)+len(packets) > 0 {
			end := fragmentEnd(frames, packets)
			f, p := before(frames, end), before(packets, end)
			if _, err := o.write(frames[:f], packets[:p]); err != nil {
				return err
			}
			frames, packets = frames[f:], packets[p:]
		}
		return nil
	})
}

// fragmentEnd is later than the earliest sample.
func fragmentEnd(frames, packets []sample) time.Duration {
	var start time.Duration
	if len(frames) == 0 || len(packets) > 0 && packets[0].at < frames[0].at {
		start = packets[0].at
	} else {
		start = frames[0].at
	}
	for _, f := range frames {
		if f.key && f.at > start {
			return min(f.at, start+maxFragment)
		}
	}
	return start + maxFragment
}

// before counts the samples that begin before a time.
func before(samples []sample, end time.Duration) int {
	if i := slices.IndexFunc(samples, func(s sample) bool { return s.at >= end }); i >= 0 {
		return i
	}
	return len(samples)
}

// writeAlone writes a frame in a fragment of its own, for correct.
func (o *output) writeAlone(options Options, frame sample) error {
	return o.update(options, func() (err error) {
		o.aloneAt = o.size
		o.alone, err = o.write([]sample{frame}, nil)
		return err
	})
}

// correct changes the duration of the frame of writeAlone.
func (o *output) correct(frame sample) error {
	fragment, err := o.container.corrected(o.alone, frame)
	if o.alone = nil; fragment != nil {
		_, err = o.file.WriteAt(fragment, o.aloneAt)
	}
	return err
}

func (o *output) finish(options Options) error {
	if err := o.flush(options); err != nil || o.file == nil {
		return err
	}
	return o.update(options, func() error {
		trailer, err := o.container.trailer(o.size)
		if len(trailer) == 0 {
			return err
		}
		return o.append(trailer)
	})
}
