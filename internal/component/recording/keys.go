package recording

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// keyIDs is for ledger.Manifest.Requested.
func (d order) keyIDs(u *store.Uploads) (ids []string) {
	for _, key := range []string{d.Path, d.ImagePrefix} {
		if key != "" {
			ids = append(ids, u.KeyID(d.Options.Credentials, key))
		}
	}
	return ids
}

// originOf is that of a recording that has begun at a time. One that may replace does so with what had ended by then.
// In a store that it cannot read, only an egress replaces blindly, as on LiveKit.
func (d order) originOf(component string, began time.Time, mayReplace bool) store.Origin {
	o := store.Origin{Writer: component, ReplacesUntil: began.UnixMilli()}
	switch {
	case !mayReplace:
		o.ReplacesUntil, o.IfUnreadable = 0, store.Avoid
	case d.Options.Egress == "":
		o.IfUnreadable = store.Spare
	}
	return o
}

// nameOf is where a meeting file goes: in the bucket, or without one below ExportFolder.
func nameOf(job ledger.Job, ended time.Time) store.Name {
	d := readOrder(job.Order)
	key := d.Path
	if d.Options.KeepExisting {
		key = cmp.Or(job.Key, key)
	}

	// A file that lacks a part spares a preliminary one, which may be the only copy of that part.
	mayReplace := !job.Lacking && (!d.Options.KeepExisting || job.Key != "")
	n := store.Name{Key: key, Second: store.SecondKey(key, Started(job.Part)), Origin: d.originOf(job.Component, startOf(job), mayReplace)}
	n.Origin.Ended = ended.UnixMilli()

	switch {
	case d.Path == "":
		n.Key, n.Second = path.Join(d.Prefix, job.Room, job.Part, d.name()), ""
	case len(job.Joined) > 0: // the recording has continued after it had counted as ended, and its first file stays
		n.Key, n.Second = store.SecondKey(d.Path, Started(job.Part)), ""
	case mayReplace && job.Key == key: // it has this recording's preliminary file
		n.Origin.IfUnreadable = ""
	}
	return n
}

// imageName has the prefixes of the images' keys. It is zero if those are beside the part's files.
func (q *sequence) imageName() store.Name {
	d := q.order
	if d.ImagePrefix == "" {
		return store.Name{}
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	began := q.state.Began
	return store.Name{Key: d.ImagePrefix, Second: d.ImagePrefix + store.Stamp(began) + "_", Origin: d.originOf(q.seat.Output.ID, began, !d.Options.KeepExisting)}
}

// exportKey applies a name to ExportFolder, where a file's time is the end of its recording. own are the
// directories of this recording.
func (l *Library) exportKey(n store.Name, own ...string) string {
	link := filepath.Join(l.Root, ExportFolder, n.Key)
	info, err := os.Lstat(link)
	if err != nil || n.Second == "" || !info.Mode().IsRegular() || !n.Origin.Spares(info.ModTime().UnixMilli()) {
		return n.Key
	}

	for _, dir := range own {
		for _, exported := range l.exports(dir) {
			if exported == link {
				return n.Key
			}
		}
	}
	return n.Second
}

func startOf(job ledger.Job) time.Time {
	first := job.Part
	for _, p := range job.Parts {
		first = min(first, p.Name)
	}
	return Started(first)
}

// endOf is the time of the last sample, or now if the files do not tell it.
func endOf(files []meetingfile.File) (end time.Time) {
	for _, f := range files {
		if f.Began == 0 {
			return time.Now()
		}
		if at := time.Unix(0, f.Began).Add(f.Duration); at.After(end) {
			end = at
		}
	}
	return end
}
