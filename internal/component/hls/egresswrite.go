package hls

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

// audioOverhang is how far the last unit of a run's audio may pass its video. ffmpeg refuses timestamps that overlap.
const audioOverhang = 22 * time.Millisecond

// segmentWriter makes files of the chunks of an egress, and adds them to its list.
type segmentWriter struct {
	*egress
	disk *disk
	// origin is the date at which the room's clock was 0. The media's timestamps count from zero on that clock.
	origin time.Time
	zero   int64

	// One chunk at a time uses these.
	next, init int
	begunAt    int64 // of the current segment
	growing    bool
}

// open lets the segments begin where those of the previous run have ended.
func (w *segmentWriter) open(p *splicer, orderly bool) {
	w.disk, w.next = newDisk(archive{folder: w.upload.Folder()}, func(error) {}), w.state.Next // end has the errors
	elapsed := time.Duration(w.state.Elapsed)*time.Millisecond + audioOverhang
	if len(w.list) == 0 {
		p.open(0, func(at int64) time.Duration { w.zero = at; return 0 })
		return
	}

	// That end is in the past, whatever the other node's clock says.
	end := int64(time.UnixMilli(w.list[len(w.list)-1].end()).Sub(w.origin))
	p.open(min(end, int64(time.Since(w.origin))), func(at int64) time.Duration {
		if at < end { // dates must not go back
			w.origin = w.origin.Add(time.Duration(end - at))
		} else if !orderly { // the crashed run may have written further segments
			elapsed += time.Duration(at - end)
		}
		w.zero = at - int64(elapsed)
		return elapsed
	})
}

func (w *segmentWriter) add(c mp4.Chunk) {
	d := w.disk
	if !w.growing {
		if c.Header != nil {
			w.init = w.next
		}
		begun, header := segment{number: w.next, init: w.init}, c.Header
		d.add(0, func() error { d.begin(begun, header); return nil })
		w.next, w.begunAt = w.next+1, c.At
	}
	w.growing = !c.EndsSegment

	if d.full(len(c.Data)) {
		d.add(0, func() error { d.broken = errSlowDisk; return nil })
	} else {
		d.add(len(c.Data), func() error { return d.part(c) })
	}

	if c.EndsSegment {
		end := c.At + int64(math.Round(c.Duration*float64(time.Second)))
		begun := w.origin.Add(time.Duration(w.begunAt)).UnixMilli()
		done := entry{number: w.next - 1, init: w.init, begun: begun, duration: max(1, w.origin.Add(time.Duration(end)).UnixMilli()-begun)}
		elapsed := int64(math.Ceil(float64(end-w.zero) / float64(time.Millisecond)))
		d.add(0, func() error { w.end(done, elapsed); return nil })
	}
}

// end runs on the disk's goroutine. A segment that is not whole is left out.
func (w *segmentWriter) end(done entry, elapsed int64) {
	name := filepath.Join(w.disk.folder, segmentName(done.number))
	err := cmp.Or(w.disk.end(), durable.Sync(name), durable.Sync(filepath.Join(w.disk.folder, initName(done.init))))
	if err != nil {
		_ = os.Remove(name)
		w.problems.Report("write", fmt.Errorf("segments are missing: %w", err))
		return
	}

	w.note(done, elapsed)
	w.signal()
	w.problems.Report("write", w.writeManifest())
}

func (w *segmentWriter) note(done entry, elapsed int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	isBehind := slices.ContainsFunc(w.list, entry.waits)
	w.list = append(w.list, w.list.rounded(done, w.duration()))
	w.state.Next, w.state.Elapsed = done.number+1, elapsed
	if isBehind { // otherwise the publisher saves in a moment
		w.save()
	}
}

func (e *egress) manifest() manifest {
	e.mu.Lock()
	defer e.mu.Unlock()
	return manifest{Version: manifestVersion, Layout: e.layout, Series: e.list.pack()}
}

func (e *egress) writeManifest() error {
	e.writing.Lock()
	defer e.writing.Unlock()

	text, _ := json.Marshal(e.manifest()) // plain data
	if err := durable.WriteFile(filepath.Join(e.upload.Folder(), manifestName), text, 0o644); err != nil {
		return fmt.Errorf("the list of segments cannot be written: %w", err)
	}
	return nil
}
