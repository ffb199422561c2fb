package hls

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// output manages the directory and the upload of a stream. When a drain splits the upload, it
// continues in a new one, which viewers do not notice. While the disk's goroutine runs, only that
// uses it.
type output struct {
	Kind
	seat       *component.Seat
	problems   *component.Problems
	persistent bool
	target     *store.Target // nil: no bucket
	prefix     string        // of its keys

	disk     *disk
	upload   *store.Upload // nil: the files are only for live viewers
	failure  error         // the first of the current upload
	releases []func()      // free the directories
}

// open begins the next archive, and makes its upload the current one.
func (o *output) open() (a archive, err error) {
	base := filepath.Join(o.Resources, spool.Folder, o.seat.Room(), o.seat.ID())
	folder := base
	for n := 2; ; n++ {
		if _, err := os.Lstat(folder); err != nil {
			break
		}
		folder = fmt.Sprintf("%s.%d", base, n)
	}
	if o.persistent {
		folder = filepath.Join(o.Resources, RecordingsFolder, o.seat.Room())
	}
	a.folder = folder
	if o.target == nil && !o.persistent {
		if err := store.MakeFolder(folder); err != nil {
			return a, fmt.Errorf("folder of the stream: %w", err)
		}
		o.releases = append(o.releases, func() { _ = store.RemoveFolder(folder) }, store.Hold(folder))
		return a, nil
	}
	upload, err := o.Uploads.Begin(folder, store.Entry{
		Room: o.seat.Room(), Component: o.seat.ID(), Kind: "hls", Webhook: o.seat.Webhook(),
		Prefix: o.prefix, Keep: o.persistent, Target: o.target, Local: o.target == nil,
	})
	if err != nil {
		return a, fmt.Errorf("folder of the stream: %w", err)
	}
	if o.persistent {
		if err := a.resume(); err != nil {
			upload.Finish(err)
			return a, err
		}
	} else {
		o.releases = append(o.releases, upload.Retain())
	}
	if o.target != nil {
		a.playlists = append(a.playlists, &storedPlaylist{
			path: filepath.Join(folder, upload.Playlist(spool.MediaName)), indexPath: filepath.Join(folder, upload.Playlist(spool.IndexName)),
		})
	}
	o.upload = upload
	return a, nil
}

// splitIfDue queues the upload so far and begins another, if a drain has asked for that.
func (o *output) splitIfDue() {
	old := o.upload
	if old == nil || o.disk.parts == 0 {
		return
	}
	select {
	case <-old.Split():
	default:
		return
	}
	a, err := o.open()
	if err != nil {
		o.seat.Crash(err)
		return
	}
	old.NoteProblem(o.seat.Problem().Past)
	old.Finish(o.failure)
	a.use(o.disk.header)
	o.disk.archive, o.failure = a, nil
}

// failed handles an error of the disk.
func (o *output) failed(err error) {
	switch {
	case o.failure != nil:
	case o.persistent:
		o.failure = fmt.Errorf("recording of the stream: %w", err)
		o.seat.Crash(o.failure)
	default:
		o.failure = fmt.Errorf("segments of the stream are missing: %w", err)
		o.problems.Report("write", o.failure)
	}
}

// finish queues the upload. err is why the stream has ended, if it has failed.
func (o *output) finish(err error) {
	if o.upload == nil {
		return
	}
	if err = cmp.Or(o.failure, err); err == nil && o.disk.parts == 0 {
		err = store.ErrNoMedia
	}
	o.upload.NoteProblem(o.seat.Problem().Past)
	o.upload.Finish(err)
}

// leave keeps the files for the next run. An upload that has failed is finished, to report that.
func (o *output) leave() {
	left := &spool.Leftover{Room: o.seat.Room(), Component: o.seat.ID(), Folder: o.disk.folder, Persistent: o.persistent, Release: o.ending().release}
	if o.failure != nil {
		o.finish(nil)
	} else if left.Upload = o.upload; o.upload != nil {
		o.upload.Pause()
	}
	o.Streams.Leftovers.Add(left)
}

// ending says what becomes of the files after the stream.
func (o *output) ending() ending {
	releases, k := o.releases, o.Kind
	e := ending{release: func() {
		for _, release := range releases {
			release()
		}
	}}
	if o.persistent {
		e.stored = o.disk.folder
	} else {
		e.needed = k.lowOnSpace
	}
	return e
}

func (k Kind) lowOnSpace() bool { return k.HasSpace != nil && !k.HasSpace(k.Resources) }

// lowOnDisk reports whether less than FJ_MIN_FREE_DISK is free, and shows that as a problem.
func (o *output) lowOnDisk() bool {
	var low error
	if o.lowOnSpace() {
		low = fmt.Errorf("less than FJ_MIN_FREE_DISK is free, so the stream keeps only its last %d s", shortWindow)
	}
	o.problems.Report("space", low)
	return low != nil
}
