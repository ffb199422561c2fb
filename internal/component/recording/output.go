package recording

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component/mp4"
	"github.com/fjord-media/fjord/internal/component/store"
)

// output is a muxer and the MP4 file that it writes. Its film's mutex guards it.
type output struct {
	film  *film
	muxer mp4.Muxer

	header  []byte // of the next file, which is created with its first part
	entry   track  // of that file
	name    string
	file    *store.Appender
	written time.Time // when the last part was
	err     error
}

// Begin implements mp4.Sink: video with other parameters goes into another file.
func (o *output) Begin(h *mp4.Header, _ bool) {
	if h == nil {
		return
	}
	o.close()
	o.header, o.entry, o.written = h.Data, o.film.current, time.Now()
	if o.muxer.Sound != nil && !o.muxer.NoPicture {
		o.entry.Encoding = "H264,OPUS"
	}
}

// Part implements mp4.Sink.
func (o *output) Part(p mp4.Part) {
	if o.err != nil {
		return
	}
	r := o.film.recording
	if o.file == nil {
		// The early audio takes no number, so that a file with video has the same name without it.
		if o.name = o.film.name + "_0.mp4"; o == o.film.main {
			o.film.files++
			o.name = fmt.Sprintf("%s_%d.mp4", o.film.name, o.film.files)
		}
		if o.file, o.err = r.folder.create(o.name); o.err != nil {
			return
		}
		if o.err = o.file.Append(slices.Concat(o.header, p.Data)); o.err != nil {
			o.discard()
			return
		}
		r.report.add(o.name, o.entry)
	} else {
		o.err = o.file.Append(p.Data)
	}
	o.written = time.Now()
}

// End implements mp4.Sink.
func (o *output) End() {}

func (o *output) close() {
	if o.file != nil {
		o.err = cmp.Or(o.err, o.film.recording.folder.close(o.file))
		o.file = nil
	}
}

// finish writes the rest and closes the file.
func (o *output) finish() error {
	err := o.muxer.Close()
	o.close()
	return cmp.Or(err, o.err)
}

// discard deletes the open file.
func (o *output) discard() {
	if r := o.film.recording; o.file != nil {
		o.close()
		r.report.remove(o.name)
		r.folder.remove(o.name)
	}
}
