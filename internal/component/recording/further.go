package recording

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
)

// What cannot be at its time in the meeting file goes to further files, see meetingfile.Cause. Their names
// have their start in milliseconds, so a repeated join replaces its own files, and those of no other recording.

// drafts are the unfinished files of a join.
type drafts struct {
	first string // the path
	files []*os.File
}

func (d *drafts) name(i int) string {
	if i == 0 {
		return d.first
	}
	return fmt.Sprint(strings.TrimSuffix(d.first, unfinishedSuffix), ".", i, unfinishedSuffix)
}

func (d *drafts) create() (*os.File, error) {
	file, err := os.Create(d.name(len(d.files)))
	if err == nil {
		d.files = append(d.files, file)
	}
	return file, err
}

func (d *drafts) close() (err error) {
	for _, file := range d.files {
		err = cmp.Or(err, file.Close())
	}
	return err
}

func (d *drafts) remove() {
	for i := range max(1, len(d.files)) { // the first may be a link
		_ = os.Remove(d.name(i))
	}
}

// describeFiles names the files of a join. The first is the meeting file.
func describeFiles(job ledger.Job, files []meetingfile.File) (list []ledger.File) {
	name, key := readOrder(job.Order).name(), nameOf(job, time.Time{}).Key
	stem := key
	if len(job.Contested) > 0 { // an outage gives both recordings the same times
		stem = store.SecondKey(key, Started(job.Part))
	}

	for i, f := range files {
		described := ledger.File{Name: name, Key: key, Began: f.Began, Duration: f.Duration}
		isTaken := func(other ledger.File) bool { return other.Name == described.Name }
		for at := time.Unix(0, f.Began); slices.ContainsFunc(list, isTaken); at = at.Add(time.Millisecond) {
			described.Name, described.Key = furtherName(name, at), furtherName(stem, at)
		}

		if i > 0 {
			described.Note = furtherNote(string(f.Cause), f.Began)
		}
		list = append(list, described)
	}
	return list
}

func furtherName(first string, began time.Time) string {
	extension, at := path.Ext(first), began.UTC()
	return fmt.Sprintf("%s_from_%s%03d%s", strings.TrimSuffix(first, extension), at.Format("20060102150405"), at.Nanosecond()/1e6, extension)
}

func furtherNote(cause string, began int64) string {
	if began == 0 {
		return cause + ", so it has a further file"
	}
	return cause + ", so a further file begins at " + meetingfile.TimeText(began)
}

// reportFiles lists the files of a result for its egress, with the name and the location of the meeting file.
func (j Joiner) reportFiles(d order, r ledger.Result, name, location string) []component.File {
	files := []component.File{{Name: name, Location: location, Began: r.Began, Duration: int64(r.Duration), Size: r.Size}}
	if r.Late {
		files[0].Note = furtherNote("a node returned after the recording's end", r.Began) + ": " + name
	}

	for _, f := range r.Further {
		location, _ := j.locate(d, f.Location, true, f.Key)
		files = append(files, component.File{Name: f.Key, Location: location, Began: f.Began, Duration: int64(f.Duration), Size: f.Size, Note: f.Note + ": " + f.Key})
	}
	return files
}
