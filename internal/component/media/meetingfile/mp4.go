package meetingfile

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
)

const (
	fileType = "\x00\x00\x00\x20ftypisom\x00\x00\x02\x00isomiso2avc1mp41"
	// The index needs at most indexRate bytes for a second at 24 fps, beside its fixed part.
	indexRate, indexFixed = 1000, 8 << 10
	mdatHead              = 16
)

// mp4File is unfragmented MP4 (ISO 14496-12), which all players can seek in. It reserves space for
// the index in front of the media, so that playback over HTTP begins without a seek.
type mp4File struct {
	file         *os.File
	out          *bufio.Writer
	reserved     int64
	size         int64
	video, audio *track // nil: there is none
	tables       []*table
}

// track collects the sample tables of one track.
type track struct {
	rate                                   int64
	description, videoSize                 []byte
	durations, keys, chunks, sizes, places *table

	last               sample // the newest; its duration is known once the next one arrives
	runLength, runTime int64  // of the samples with equal durations that are not in the table yet
}

// table holds the entries of a sample table in a temporary file, because it grows with the recording.
type table struct {
	file          *os.File
	out           *bufio.Writer
	entries, size int64
}

// add leaves an error in the buffer, which reports it when it is flushed.
func (t *table) add(words ...int64) {
	for _, w := range words {
		_, _ = t.out.Write(binary.BigEndian.AppendUint32(t.out.AvailableBuffer(), uint32(w&math.MaxUint32)))
	}
	t.entries, t.size = t.entries+1, t.size+4*int64(len(words))
}

func newMP4(file *os.File, h header, noAudio bool) (m *mp4File, err error) {
	m = &mp4File{file: file, reserved: indexFixed + indexRate*int64(h.duration.Seconds())}
	m.size = int64(len(fileType)) + m.reserved + mdatHead
	m.out = bufio.NewWriterSize(io.NewOffsetWriter(file, m.size), 256<<10)
	newTrack := func(rate int64, description, videoSize []byte) *track {
		t := &track{rate: rate, description: description, videoSize: videoSize}
		for _, to := range []**table{&t.durations, &t.keys, &t.chunks, &t.sizes, &t.places} {
			f, failure := os.CreateTemp(filepath.Dir(file.Name()), "index*.new")
			if err = cmp.Or(err, failure); failure == nil {
				_ = os.Remove(f.Name()) // so that a crash leaves nothing
				*to = &table{file: f, out: bufio.NewWriter(f)}
				m.tables = append(m.tables, *to)
			}
		}
		return t
	}
	if h.video != nil {
		m.video = newTrack(videoRate, h.video, h.videoSize)
	}
	if !noAudio {
		m.audio = newTrack(audioRate, h.audio, nil)
	}
	if err != nil {
		m.close()
	}
	return m, err
}

func (m *mp4File) close() {
	for _, t := range m.tables {
		_ = t.file.Close()
	}
}

func (m *mp4File) add(video, audio []sample) error {
	return cmp.Or(m.addChunk(m.video, video), m.addChunk(m.audio, audio))
}

func (m *mp4File) addChunk(t *track, samples []sample) error {
	if t == nil || len(samples) == 0 {
		return nil
	}
	t.places.add(m.size>>32, m.size)
	t.chunks.add(t.places.entries, int64(len(samples)), 1)
	for _, s := range samples {
		if _, err := m.out.Write(s.data); err != nil {
			return err
		}
		m.size += int64(len(s.data))
		t.add(s)
	}
	return nil
}

// add places a sample at least 1 ms after the previous one. Those of the next source may be earlier.
func (t *track) add(s sample) {
	if t.sizes.entries == 0 {
		s.at = 0
	} else {
		s.at = t.last.at + min(max(s.at-t.last.at, t.rate/1000), math.MaxInt32)
		t.addDuration(s.at - t.last.at)
	}
	if t.sizes.add(int64(len(s.data))); s.key && t.videoSize != nil {
		t.keys.add(t.sizes.entries)
	}
	t.last = sample{at: s.at, duration: s.duration}
}

// addDuration ends the table with -1.
func (t *track) addDuration(d int64) {
	if d != t.runTime && t.runLength > 0 {
		t.durations.add(t.runLength, t.runTime)
		t.runLength = 0
	}
	t.runLength, t.runTime = t.runLength+1, d
}

func (m *mp4File) finish() error {
	var traks []content
	var duration int64
	for _, t := range []*track{m.video, m.audio} {
		if t != nil && t.sizes.entries > 0 {
			t.addDuration(t.last.duration)
			t.addDuration(-1)
			traks, duration = append(traks, t.box(int64(len(traks)+1))), max(duration, t.millis())
		}
	}
	moov := box("moov", append([]content{box("mvhd",
		words(1<<24, 0, 0, 0, 0, 1000, duration>>32, duration, 1<<16, 1<<24, 0, 0), unity(), words(0, 0, 0, 0, 0, 0, int64(len(traks)+1)),
	)}, traks...)...)

	indexAt, free := int64(len(fileType)), m.reserved-moov.size
	if free < 8 { // a crash has left too short a duration in a source
		indexAt, free = m.size, m.reserved
	}
	mediaAt := int64(len(fileType)) + m.reserved
	errs := []error{m.out.Flush()}
	for _, t := range m.tables {
		errs = append(errs, t.out.Flush())
	}
	for at, c := range map[int64]content{
		0:              literal([]byte(fileType)),
		indexAt:        moov,
		mediaAt - free: sequence(words(free), literal([]byte("free"))),
		mediaAt:        sequence(words(1), literal([]byte("mdat")), words((m.size-mediaAt)>>32, m.size-mediaAt)),
	} {
		_, err := io.Copy(io.NewOffsetWriter(m.file, at), c.Reader)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
