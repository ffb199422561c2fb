package recording

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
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

// alternativeKey is where the file goes if its key is taken; "": see destination. It spares an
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

// destination is where a meeting file goes, and with which headers.
type destination struct {
	key, alternative string
	headers          store.Headers
}

// destinationOf lets a file that may replace an object spare that of a recording which has run beside it, or after it.
func destinationOf(job ledger.Job, ended time.Time) destination {
	to := destination{bucketKey(job), alternativeKey(job), store.HeadersOf(readOrder(job.Order).Options["credentials"])}
	to.headers.Origin = store.Origin{Writer: job.Component, Ended: ended.UnixMilli()}

	if to.alternative == "" && key(job) != "" && len(job.Joined) == 0 {
		to.alternative, to.headers.Origin.ReplacesUntil = rivalKey(to.key, job.Part), startOf(job).UnixMilli()
	}
	return to
}

// rivalKey has microseconds, because many rooms may start to record in one second.
func rivalKey(first, part string) string {
	extension, at := path.Ext(first), Started(part)
	return fmt.Sprintf("%s_%s%06d%s", strings.TrimSuffix(first, extension), at.Format(keyTime), at.Nanosecond()/1e3, extension)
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
	if key(job) != "" && l.hasRival(job) {
		return rivalKey(key(job), job.Part)
	}
	return key(job)
}

// hasRival reports whether a job's path below ExportFolder has another recording, which had not ended when this one began.
func (l *Library) hasRival(job ledger.Job) bool {
	info, err := os.Lstat(filepath.Join(l.Root, ExportFolder, key(job)))
	if err != nil || !info.Mode().IsRegular() || !info.ModTime().After(startOf(job)) {
		return false
	}

	for _, p := range append([]ledger.Part{{Name: job.Part}}, job.Parts...) {
		for _, dir := range l.find(job.Room, p.Name) {
			if !l.isForeign(&folder{path: dir}, key(job)) {
				return false
			}
		}
	}
	return true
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
