package recording

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
)

const keyTime = "20060102150405"

// keepsExisting reports whether the recording must not replace the files of an earlier one.
func (d order) keepsExisting() bool { return d.Options.Is(component.KeepExistingOption) }

// key is that of the file in the bucket, or without one its path below ExportFolder. A recording
// that continues after it has counted as ended gets a second file, which must not replace the first.
func key(job ledger.Job) string {
	switch d := readOrder(job.Order); {
	case d.Path == "":
		return ""
	case len(job.Joined) > 0:
		return secondKey(d.Path, job.Part)
	case d.keepsExisting():
		return cmp.Or(job.Key, d.Path)
	default:
		return d.Path
	}
}

func secondKey(first, part string) string {
	extension := path.Ext(first)
	return strings.TrimSuffix(first, extension) + "_" + Started(part).Format(keyTime) + extension
}

// alternativeKey is where the file goes if its key is taken; "": it replaces that object. It spares an
// earlier recording, and for a file that lacks a part a preliminary file, which may be the only copy of that part.
// The node that has uploaded it may have had no other node to tell.
// With a write-only policy, the store must support If-None-Match to report that the first key is taken.
func alternativeKey(job ledger.Job) string {
	mayBeForeign := readOrder(job.Order).keepsExisting() && job.Key == ""
	if (!job.Lacking && !mayBeForeign) || key(job) == "" || len(job.Joined) > 0 {
		return ""
	}
	return secondKey(key(job), job.Part)
}

// bucketKey is key, or without a chosen path the key beside the files of the job's part.
func bucketKey(job ledger.Job) string {
	d := readOrder(job.Order)
	return cmp.Or(key(job), path.Join(d.Prefix, job.Room, job.Part, d.name()))
}

// exportKey is key for a recording without a bucket, whose file is in f.
func (l *Library) exportKey(f *folder, job ledger.Job) string {
	if d := readOrder(job.Order); d.keepsExisting() && l.isForeign(f, key(job)) {
		return secondKey(d.Path, job.Part)
	}
	return key(job)
}

// isForeign reports whether a path below ExportFolder has a file that a part has not exported.
func (l *Library) isForeign(f *folder, to string) bool {
	link := filepath.Join(l.Root, ExportFolder, to)
	if _, err := os.Lstat(link); err != nil {
		return false
	}

	for _, own := range l.exports(f.path) {
		if own == link {
			return false
		}
	}
	return true
}

// alternativeImagePrefix is that of the images if one of their keys is taken; "": they replace those objects.
func (q *sequence) alternativeImagePrefix() string {
	if q.order.ImagePrefix == "" || !q.order.keepsExisting() {
		return ""
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	return q.order.ImagePrefix + q.state.Began.UTC().Format(keyTime) + "_"
}

// imageKey is the path of an image below ExportFolder. After one that is taken, a part keeps the alternative.
func (r *recording) imageKey(suffix string) string {
	q := r.sequence
	if q.kind.Library.isForeign(r.folder, q.order.ImagePrefix+suffix) {
		r.imagePrefix = q.alternativeImagePrefix()
	}
	return cmp.Or(r.imagePrefix, q.order.ImagePrefix) + suffix
}
