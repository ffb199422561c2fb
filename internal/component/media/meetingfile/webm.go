package meetingfile

import (
	"bytes"
	"errors"
	"os"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/mediafile"
)

// webmCodec names the video codec of a source if that belongs in WebM, and is otherwise "".
func webmCodec(h header) string {
	if codec := h.videoCodec(); codec != "H264" && codec != "H265" {
		return codec
	}
	return ""
}

// webmFile has only video, because only the copy of a single track has such a codec.
type webmFile struct {
	*os.File
	size   int64
	codec  string
	writer *mediafile.Writer
}

func newWebM(out *os.File, codec string) *webmFile {
	w := &webmFile{File: out, codec: codec}
	w.writer = mediafile.NewWriter(mediafile.Options{Storage: w, NoAudio: true})
	return w
}

// Replace implements mediafile.Storage. A file that begins with video is never replaced.
func (w *webmFile) Replace(_ string, fill func(mediafile.File) error) error { return fill(w) }

// Append implements mediafile.File.
func (w *webmFile) Append(unit []byte) error {
	n, err := w.WriteAt(unit, w.size)
	w.size += int64(n)
	return err
}

func (w *webmFile) add(video, _ []sample) error {
	for _, s := range video {
		frame := component.Frame{At: int64(ticks(s.at, videoRate)), Key: s.key, Data: bytes.Clone(s.data)}
		if _, err := w.writer.AddVideo(w.codec, frame); errors.Is(err, mediafile.ErrDamaged) {
			return ErrDamaged
		} else if err != nil {
			return err
		}
	}
	return w.writer.Flush()
}

func (w *webmFile) finish() error { return w.writer.Close() }
