package diskcopy

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/services/archive"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

const (
	// pollWait is how long a request waits for the end of its copy.
	pollWait = time.Second
	// abandonAfter ends a copy whose source has stopped asking for it.
	abandonAfter = 15 * time.Second
	// maxJobs bounds the memory of copies, each of which holds one chunk and its list of files.
	maxJobs = 8
	// spaceStep is how much a copy writes between two checks of the free space.
	spaceStep = 1 << 20
)

var (
	errDraining  = errors.New("it is draining")
	errAbandoned = errors.New("the source has stopped asking for the copy")
)

// jobs are the copies that this node receives. They live in memory, so a restart fails them.
type jobs struct {
	mu   sync.Mutex
	byID map[string]*job
}

type job struct {
	from   string
	item   Item
	polled atomic.Int64 // Unix nanoseconds
	bytes  atomic.Int64
	done   chan struct{}
	room   string // set before done is closed, like err
	err    error
}

func (j *job) abandoned() bool { return time.Since(time.Unix(0, j.polled.Load())) > abandonAfter }

func (d *Disk) serveCopy(ctx context.Context, args []byte) ([]byte, error) {
	var o order
	if err := json.Unmarshal(args, &o); err != nil {
		return nil, err
	}
	j, err := d.jobFor(o)
	if err != nil {
		return json.Marshal(receipt{Error: err.Error()})
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(pollWait):
		return json.Marshal(receipt{Bytes: j.bytes.Load()})
	case <-j.done:
	}
	d.jobs.mu.Lock()
	defer d.jobs.mu.Unlock()
	if delete(d.jobs.byID, o.ID); j.err != nil {
		return json.Marshal(receipt{Error: j.err.Error()})
	}
	return json.Marshal(receipt{Room: j.room})
}

func (d *Disk) jobFor(o order) (*job, error) {
	d.jobs.mu.Lock()
	defer d.jobs.mu.Unlock()
	maps.DeleteFunc(d.jobs.byID, func(_ string, j *job) bool { return j.abandoned() })
	j := d.jobs.byID[o.ID]
	switch {
	case j != nil:
		j.polled.Store(time.Now().UnixNano())
		return j, nil
	case o.Item == nil:
		return nil, errors.New("it has restarted, or has given up the copy")
	case !plain(o.Item.Room) || len(o.Item.Files) == 0 || o.Item.Digest != digest(o.Item.Files) ||
		slices.ContainsFunc(o.Item.Files, func(f File) bool { return !plain(f.Name) || private(f.Name) }):
		return nil, errors.New("the list of files is invalid")
	case len(d.jobs.byID) >= maxJobs:
		return nil, errors.New("it receives too many other copies")
	}
	j = &job{from: o.From, item: *o.Item, done: make(chan struct{}), err: errors.New("the copy has crashed")}
	j.polled.Store(time.Now().UnixNano())
	started := d.Group.GoOwned("receive a copy", nil, func(ctx context.Context) error {
		defer close(j.done)
		if j.room, j.err = d.receive(ctx, j); j.err != nil {
			d.Logger.Warn("cannot copy from another node", "item", j.item.String(), "node", j.from, "error", j.err)
		} else {
			d.Logger.Info("Stored a copy from another node", "item", j.item.String(), "node", j.from, "room_id", j.room)
		}
		return nil
	})
	if !started {
		return nil, errDraining
	}
	if d.jobs.byID == nil {
		d.jobs.byID = map[string]*job{}
	}
	d.jobs.byID[o.ID] = j
	return j, nil
}

func (d *Disk) receive(ctx context.Context, j *job) (room string, _ error) {
	item := j.item
	if item.Part != "" {
		return item.Room, d.Library.Import(item.Room, item.Part, archive.Incoming, d.Logger, func(dir string) error { return d.fill(ctx, j, dir) })
	}
	draft := filepath.Join(d.Root, hls.RecordingsFolder, archive.Incoming, rand.Text())
	defer func() { _ = store.RemoveFolder(draft) }()
	if err := d.fill(ctx, j, draft); err != nil {
		return "", err
	}
	if room = d.holds(item, false); room != "" { // an abandoned copy was faster
		return room, nil
	}
	err := store.MoveFolder(draft, d.directory(item.Room, ""))
	if errors.Is(err, os.ErrExist) {
		return item.alias(), store.MoveFolder(draft, d.directory(item.alias(), ""))
	}
	return item.Room, err
}

// fill writes the verified files into a new directory.
func (d *Disk) fill(ctx context.Context, j *job, dir string) error {
	if err := store.MakeFolder(dir); err != nil {
		return err
	}
	defer store.Hold(dir)()
	var missing int64
	for _, f := range j.item.Files {
		missing += f.Size
	}
	proceed := func() error {
		switch left := missing - j.bytes.Load(); {
		case d.Draining(): // its own removal would not see this copy
			return errDraining
		case j.abandoned():
			return errAbandoned
		case d.Space() < left:
			return fmt.Errorf("its disk has no space for %s above its reserve", overview.Size(left))
		}
		return nil
	}
	for _, f := range j.item.Files {
		if err := d.fetch(ctx, j, f, filepath.Join(dir, f.Name), proceed); err != nil {
			return fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	// A recording that was deleted during the verification must not return as a copy.
	last, err := d.Archive.OpenOn(ctx, j.from, j.item.Room, j.item.Part, j.item.Files[0].Name)
	if err != nil {
		return err
	}
	return cmp.Or(last.Close(), proceed())
}

func (d *Disk) fetch(ctx context.Context, j *job, f File, path string, proceed func() error) error {
	source, err := d.Archive.OpenOn(ctx, j.from, j.item.Room, j.item.Part, f.Name)
	if err != nil {
		return err
	}
	defer source.Close()
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	for left := f.Size; left > 0 && err == nil; left -= spaceStep {
		if err = proceed(); err == nil {
			var n int64
			n, err = io.CopyN(file, source, min(left, spaceStep))
			j.bytes.Add(n)
		}
	}
	if err = cmp.Or(err, durable.SyncFile(file), file.Close()); err != nil {
		return err
	}
	if sum, err := checksum(path); err != nil || sum != f.Sum {
		return cmp.Or(err, errors.New("the copy differs from the source"))
	}
	return os.Chtimes(path, time.Time{}, source.Modified)
}

// Clean deletes the unfinished copies that a killed process has left.
func (d *Disk) Clean() {
	for _, top := range []string{recording.KeptFolder, recording.Folder, hls.RecordingsFolder} {
		drafts, _ := os.ReadDir(filepath.Join(d.Root, top, archive.Incoming)) // most nodes have none
		for _, e := range drafts {
			if dir := filepath.Join(d.Root, top, archive.Incoming, e.Name()); !store.Held(dir) {
				d.Logger.Info("Deleting an interrupted copy from another node", "folder", dir)
				_ = store.RemoveFolder(dir)
			}
		}
	}
}
