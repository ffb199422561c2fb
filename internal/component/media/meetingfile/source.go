// Package meetingfile joins the composed files of a recording's parts, each at its time, without
// transcoding. Its memory does not depend on the length of the recording.
package meetingfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"github.com/fjord-media/fjord/internal/component/media/mediafile"
)

// The tracks and clocks of package mediafile.
const (
	videoID   = 1
	videoRate = 90000
	audioRate = 48000
)

const (
	// maxBox is above the largest fragment that package mediafile writes.
	maxBox = 32 << 20
	// maxLead is the number of fragments within which the audio of a source begins.
	maxLead = 16
)

// ErrDamaged says that a source is not a whole composed file. Other errors are those of reading it.
var ErrDamaged = errors.New("the file is damaged")

// Source is the composed file of one part: fragmented MP4 with audio, and optionally video.
type Source func() (io.ReadSeekCloser, error)

// sample has its times in the ticks of its track.
type sample struct {
	at, duration int64
	key          bool
	data         []byte
}

// header is what the beginning of a source says.
type header struct {
	video, audio []byte // the stsd boxes; video is nil without video
	videoSize    []byte // width and height as in tkhd
	opus         bool
	duration     time.Duration
	audioStart   int64
	clock        mediafile.Clock // zero before the format meeting-2
}

// videoEntry is the type of the video's sample entry, such as "avc1"; "": there is no video.
func (h *header) videoEntry() string {
	const at = 20 // after the stsd box's header, version and count, and the entry's size
	if len(h.video) < at+4 {
		return ""
	}
	return string(h.video[at : at+4])
}

// videoCodec is the name of that entry's codec, or "".
func (h *header) videoCodec() string {
	return map[string]string{"avc1": "H264", "hvc1": "H265", "hev1": "H265", "vp08": "VP8", "vp09": "VP9", "av01": "AV1"}[h.videoEntry()]
}

// reader reads the fragments of a source in order.
type reader struct {
	io.ReadSeekCloser
	left   int64
	buffer []byte
	header header
}

func open(s Source) (r *reader, err error) {
	r = &reader{}
	if r.ReadSeekCloser, err = s(); err != nil {
		return nil, err
	}
	if r.left, err = r.Seek(0, io.SeekEnd); err == nil {
		_, err = r.Seek(0, io.SeekStart)
	}
	if err == nil {
		err = r.readThrough("moov")
	}
	if err == nil {
		err = r.header.parse(r.buffer)
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// readThrough fills the buffer up to the end of the next box of a kind. The incomplete box that a
// crash leaves at the end of a file is io.EOF.
func (r *reader) readThrough(kind string) error {
	const head = 8
	for r.buffer = r.buffer[:0]; ; {
		at := len(r.buffer)
		if err := r.take(head); err != nil {
			return err
		}
		size := int64(binary.BigEndian.Uint32(r.buffer[at:]))
		if size < head || int64(at)+size > maxBox {
			return ErrDamaged
		}
		if err := r.take(int(size - head)); err != nil || string(r.buffer[at+4:at+head]) == kind {
			return err
		}
	}
}

func (r *reader) take(n int) error {
	if int64(n) > r.left {
		return io.EOF
	}
	at := len(r.buffer)
	r.buffer, r.left = append(r.buffer, make([]byte, n)...), r.left-int64(n)
	if _, err := io.ReadFull(r, r.buffer[at:]); err != nil {
		return fmt.Errorf("read: %s", err.Error()) // an io.EOF here is not the end of the file
	}
	return nil
}

// next returns the samples of the next fragment, which are valid until the next call, or io.EOF.
func (r *reader) next() (video, audio []sample, err error) {
	if err := r.readThrough("mdat"); err != nil {
		return nil, nil, err
	}
	var parts fmp4.Parts
	if !plausible(r.buffer) || parts.Unmarshal(r.buffer) != nil {
		return nil, nil, ErrDamaged
	}
	for _, part := range parts {
		for _, track := range part.Tracks {
			list, at := &audio, int64(track.BaseTime%(1<<48))
			if track.ID == videoID {
				list = &video
			}
			for _, s := range track.Samples {
				*list = append(*list, sample{at, int64(s.Duration), !s.IsNonSyncSample, s.Payload})
				at += int64(s.Duration)
			}
		}
	}
	return video, audio, nil
}

// plausible checks the counts and sizes for which the library would allocate.
func plausible(fragment []byte) bool {
	const head, entry = 8 + 12, 8 // of a trun box with a data offset; the least that a sample has in it
	for _, moof := range boxes(fragment, "moof") {
		for _, traf := range boxes(moof[8:], "traf") {
			for _, trun := range boxes(traf[8:], "trun") {
				if len(trun) < head+entry {
					return false
				}
				count := int(binary.BigEndian.Uint32(trun[12:]))
				if count <= 0 || count > (len(trun)-head)/entry {
					return false
				}
				for step, at := (len(trun)-head)/count, head; at+step <= len(trun); at += step {
					if int64(binary.BigEndian.Uint32(trun[at+4:])) > int64(len(fragment)) {
						return false
					}
				}
			}
		}
	}
	return true
}

// boxes returns the boxes of a kind in a sequence of boxes, with their headers.
func boxes(data []byte, kind string) (found [][]byte) {
	for len(data) >= 8 {
		size := int64(binary.BigEndian.Uint32(data))
		if size < 8 || size > int64(len(data)) {
			break
		}
		if string(data[4:8]) == kind {
			found = append(found, data[:size])
		}
		data = data[size:]
	}
	return found
}

// descend returns the first box at a path below a box, or nil.
func descend(box []byte, path ...string) []byte {
	for _, kind := range path {
		found := boxes(box[min(8, len(box)):], kind)
		if found == nil {
			return nil
		}
		box = found[0]
	}
	return box
}

func (h *header) parse(data []byte) error {
	moov := boxes(data, "moov")[0] // readThrough has checked the sizes
	for _, trak := range boxes(moov[8:], "trak") {
		description, tkhd := bytes.Clone(descend(trak, "mdia", "minf", "stbl", "stsd")), descend(trak, "tkhd")
		if descend(trak, "mdia", "minf", "vmhd") == nil {
			h.audio, h.opus = description, bytes.Contains(description, []byte("dOps"))
		} else if len(tkhd) >= 16 {
			h.video, h.videoSize = description, bytes.Clone(tkhd[len(tkhd)-8:])
		}
	}
	if mehd := descend(moov, "mvex", "mehd"); len(mehd) == 20 {
		h.duration = time.Duration(binary.BigEndian.Uint32(mehd[16:])) * time.Millisecond
	}
	for _, free := range boxes(data, "free") {
		if clock, ok := mediafile.ReadClock(free); ok && clock.Start > 0 {
			h.clock = clock
		}
	}
	if h.audio == nil {
		return ErrDamaged
	}
	return nil
}

// probe returns io.EOF for a source without media.
func probe(s Source) (header, error) {
	r, err := open(s)
	if err != nil {
		return header{}, err
	}
	defer r.Close()
	for n := range maxLead {
		_, audio, err := r.next()
		switch {
		case err != nil && n == 0:
			return header{}, err
		case len(audio) > 0:
			r.header.audioStart = audio[0].at
			return r.header, nil
		}
	}
	return r.header, nil
}
