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

// keyIDs is for ledger.Manifest.Requested.
func (d order) keyIDs(u *store.Uploads) (ids []string) {
	for _, key := range []string{d.Path, d.ImagePrefix} {
		if key != "" {
			ids = append(ids, u.KeyID(d.Options["credentials"], key))
		}
	}
	return ids
}

// key is that of the file in the bucket, or without one its path below ExportFolder. A recording
// that continues after it has counted as ended gets a second file, which must not replace the first.
func key(job ledger.Job) string {
	switch d := readOrder(job.Order); {
	case d.Path == "":
		return ""
	case len(job.Joined) > 0:
		return laterKey(job, d.Path)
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

// laterKey is secondKey, unless a rival may have begun its part in the same second, as after a restart.
func laterKey(job ledger.Job, first string) string {
	if len(job.Contested) > 0 {
		return rivalKey(first, job.Part)
	}
	return secondKey(first, job.Part)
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
	return laterKey(job, key(job))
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

	switch o := &to.headers.Origin; {
	case to.alternative != "" && job.Lacking: // the key may have the only copy of what this file lacks
		o.IfUnreadable = store.Avoid
	case to.alternative == "" && key(job) != "" && len(job.Joined) == 0:
		to.alternative, o.ReplacesUntil = rivalKey(to.key, job.Part), startOf(job).UnixMilli()
		if job.Key != to.key { // otherwise it has this recording's preliminary file
			o.IfUnreadable = readOrder(job.Order).caution()
		}
	}
	return to
}

// caution is for a recording that may replace ended ones, and whose key is not contested. An egress does, as on LiveKit.
func (d order) caution() store.Caution {
	if d.Options.Text(component.EgressOption) != "" {
		return ""
	}
	return store.Spare
}

// rivalKey has microseconds, because many rooms may start to record in one second.
func rivalKey(first, part string) string {
	extension := path.Ext(first)
	return strings.TrimSuffix(first, extension) + "_" + rivalTime(Started(part)) + extension
}

func rivalTime(at time.Time) string {
	return fmt.Sprintf("%s%06d", at.UTC().Format(keyTime), at.Nanosecond()/1e3)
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
	if !l.isWrittenSince(key(job), startOf(job)) {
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

// isWrittenSince reports whether a path below ExportFolder has a file that is newer than a time.
func (l *Library) isWrittenSince(to string, since time.Time) bool {
	info, err := os.Lstat(filepath.Join(l.Root, ExportFolder, to))
	return err == nil && info.Mode().IsRegular() && info.ModTime().After(since)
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

// began is the start of the recording's first part.
func (q *sequence) began() time.Time {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.state.Began
}

// alternativeImagePrefix is that of the images if they must spare the object of one of their keys; "": their keys are the part's own.
func (q *sequence) alternativeImagePrefix() string {
	switch {
	case q.order.ImagePrefix == "":
		return ""
	case q.order.keepsExisting():
		return q.order.ImagePrefix + q.began().UTC().Format(keyTime) + "_"
	}
	return q.order.ImagePrefix + rivalTime(q.began()) + "_"
}

// partHeaders are those of a part's files. They let its images spare the same recordings as the meeting file does.
func (q *sequence) partHeaders() store.Headers {
	headers := store.HeadersOf(q.options["credentials"])
	if q.order.ImagePrefix == "" {
		return headers
	}

	headers.Origin.Writer = q.seat.ID()
	if !q.order.keepsExisting() {
		headers.Origin.ReplacesUntil, headers.Origin.IfUnreadable = q.began().UnixMilli(), q.order.caution()
	}
	return headers
}

// imageKey is the path of an image below ExportFolder. After one that it must spare, a part keeps the alternative.
func (r *recording) imageKey(suffix string) string {
	q := r.sequence
	l, requested := q.kind.Library, q.order.ImagePrefix+suffix

	mustSpare := q.order.keepsExisting() || l.isWrittenSince(requested, q.began())
	if mustSpare && l.isForeign(r.folder, requested) {
		r.imagePrefix = q.alternativeImagePrefix()
	}
	return cmp.Or(r.imagePrefix, q.order.ImagePrefix) + suffix
}
