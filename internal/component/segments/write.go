package segments

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"
	"github.com/fjord-media/fjord/internal/component/storage/store"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

// audioOverhang is how far the last unit of a run's audio may pass its video. ffmpeg refuses timestamps that overlap.
const audioOverhang = 22 * time.Millisecond

// segmentWriter makes files of the chunks of an egress, and adds them to its list.
type segmentWriter struct {
	*egress
	disk *spool.Queue
	// origin is the date at which the room's clock was 0.
	origin time.Time
	ahead  time.Duration // by how much the timestamps are later than the dates, see audioOverhang

	// One chunk at a time uses these.
	number, init int
	begunAt      int64 // of the current segment
	inSegment    bool

	// The disk's goroutine uses these.
	header    *mp4.Header // of the current segment
	transport *mp4.Transport
	file      *store.Appender // nil before its first data
	broken    error           // why it takes no more data
}

// open lets the segments begin where those of the previous run have ended.
func (w *segmentWriter) open(p *splicer) error {
	w.disk = spool.NewQueue(nil) // no job fails: end reports the errors

	var end int64
	w.change(func(*egressState) { end = w.mediaEnd() })

	// Its last unit has begun in the past, whatever the other node's clock says.
	from := int64(min(time.UnixMilli(end).Sub(w.origin), time.Since(w.origin)+audioOverhang))
	return p.open(max(0, from), func(first sample) time.Duration { return w.begin(first, &p.template) })
}

// mediaEnd is the time at which the timestamps of earlier runs end. w.mu is held.
func (w *segmentWriter) mediaEnd() int64 {
	if len(w.list) > 0 && w.state.Zero == 0 { // the state is in the format segments-1
		w.state.Zero, w.state.Timed = w.list.end()-w.state.Elapsed, w.list.end()
	}
	return max(w.list.end(), w.list.last().until(), w.state.Zero+w.state.Elapsed)
}

// begin fills the time since the previous run, and returns the timestamp of the first sample.
func (w *segmentWriter) begin(first sample, like *mp4.Segmenter) time.Duration {
	filler, _ := mp4.NewFiller(first.video, like) // the segmenter reports a damaged keyframe
	w.disk.Add(0, func() error { w.problems.Report("write", w.writeFiller(filler)); return nil })

	w.mu.Lock()
	defer w.mu.Unlock()
	defer run.Wake(w.wake)
	defer w.save()
	w.hasBegun, w.filler = true, filler

	end, at := time.UnixMilli(w.mediaEnd()), w.origin.Add(time.Duration(first.at))
	if w.state.Zero == 0 {
		w.state.Zero, w.state.Timed = at.UnixMilli(), at.UnixMilli()
		w.ahead = time.UnixMilli(w.state.Zero).Sub(at)
		return 0
	}

	if at.Before(end) { // dates must not go back
		w.origin, at = w.origin.Add(end.Sub(at)), end
	}
	if first.video != nil { // otherwise a segment ends with its audio
		w.ahead = max(0, end.Add(audioOverhang).Sub(at))
	}

	previous := cmp.Or(w.list.last(), entry{begun: w.state.Zero})
	w.list = append(w.list, w.fillers(previous, entry{begun: at.UnixMilli()})...)
	return at.Sub(time.UnixMilli(w.state.Zero)) + w.ahead
}

func (w *segmentWriter) writeFiller(filler *mp4.Filler) error {
	text, _ := json.Marshal(filler) // plain data
	return durable.WriteFile(filepath.Join(w.upload.Folder(), fillerName), text, 0o644)
}

// nextNumber is that of a segment that begins.
func (w *segmentWriter) nextNumber() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	number := w.takeNumber()
	w.growing[number] = true
	return number
}

func (w *segmentWriter) add(c mp4.Chunk) {
	d := w.disk
	starts := !w.inSegment
	if starts {
		if w.number = w.nextNumber(); c.Header != nil {
			w.init = w.number
		}
		init, header := w.init, c.Header
		d.Add(0, func() error { w.broken = w.beginSegment(init, header); return nil })
		w.begunAt = c.At
	}
	w.inSegment = !c.EndsSegment

	if d.Full(len(c.Data)) {
		d.Add(0, func() error { w.broken = spool.ErrSlowDisk; return nil })
	} else {
		number := w.number
		d.Add(len(c.Data), func() error { w.write(number, c.Data, starts); return nil })
	}

	if c.EndsSegment {
		done := w.entryUntil(c.At + int64(math.Round(c.Duration*float64(time.Second))))
		d.Add(0, func() error { w.end(done); return nil })
	}
}

// entryUntil describes the current segment, which ends at a time on the room's clock.
func (w *segmentWriter) entryUntil(endAt int64) entry {
	const roundUp = time.Millisecond - 1
	begun, end := w.origin.Add(time.Duration(w.begunAt)), w.origin.Add(time.Duration(endAt))

	e := entry{number: w.number, init: w.init, begun: begun.UnixMilli(), duration: max(1, end.UnixMilli()-begun.UnixMilli())}
	return e.stamped(begun.Add(w.ahead).UnixMilli(), end.Add(w.ahead+roundUp).UnixMilli())
}

// beginSegment runs on the disk's goroutine, like the next two. header is nil unless it is a new one.
func (w *segmentWriter) beginSegment(init int, header *mp4.Header) (err error) {
	if header != nil {
		w.header, w.transport = header, nil
	}
	if w.Transport && w.transport == nil {
		w.transport, err = mp4.NewTransport(w.header.Data)
	}

	if name := spool.InitName(init); err == nil && w.sizeOf(name) == 0 {
		err = durable.WriteFile(filepath.Join(w.upload.Folder(), name), w.header.Data, 0o644)
	}
	return err
}

func (w *segmentWriter) write(number int, data []byte, startsSegment bool) {
	if w.broken == nil && w.Transport {
		data, w.broken = w.transport.Convert(data, startsSegment)
	}
	if w.broken == nil && w.file == nil {
		w.file, w.broken = store.NewAppender(filepath.Join(w.upload.Folder(), spool.SegmentName(number)))
	}
	if w.broken == nil {
		w.broken = w.file.Append(data)
	}
}

// end lets a filler take the place of a segment that is not whole.
func (w *segmentWriter) end(done entry) {
	name, err := filepath.Join(w.upload.Folder(), spool.SegmentName(done.number)), w.broken
	if w.file != nil {
		err, w.file = cmp.Or(err, w.file.Close(), durable.Sync(name)), nil
	}
	if err != nil {
		_ = os.Remove(name)
		w.change(func(*egressState) { delete(w.growing, done.number) })
		w.problems.Report("write", fmt.Errorf("segments are missing: %w", err))
		return
	}

	w.note(done)
	run.Wake(w.wake)
	w.problems.Report("write", w.writeManifest())
}

func (w *segmentWriter) note(done entry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isBehind := slices.ContainsFunc(w.list, entry.waits)
	w.catalog.add(done)
	delete(w.growing, done.number)
	w.state.Elapsed = done.until() - w.state.Zero
	if isBehind { // otherwise the publisher saves in a moment
		w.save()
	}
}
