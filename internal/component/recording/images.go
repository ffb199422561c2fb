package recording

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/fjord-media/fjord/internal/component/storage/store"

	"github.com/fjord-media/fjord/internal/component/media/roomvideo"
)

// maxWaitingImages bounds the images in memory while the disk stalls.
const maxWaitingImages = 32

var errImagesWait = errors.New("the disk is too slow, so images are left out")

// stills queues the images for the next checkpoint, because the composer must not wait for the disk.
func (r *recording) stills() roomvideo.Stills {
	o := r.sequence.options
	return roomvideo.Stills{Interval: o.ImageInterval.Duration(), Width: o.ImageWidth, Height: o.ImageHeight, Emit: func(jpeg []byte, _ int64) {
		if !r.hasTakenOver() || r.boundary.end.Load() != 0 {
			return
		}
		select {
		case r.images <- jpeg:
		default:
			r.problems.Report("images", errImagesWait)
		}
	}}
}

// writeImages stores those that wait. They are numbered through all parts.
func (r *recording) writeImages() {
	q := r.sequence
	for range len(r.images) {
		var suffix string
		q.update(func(s *state) { suffix, s.Stills = fmt.Sprintf("%05d.jpeg", s.Stills), s.Stills+1 })
		name := stillStem + "_" + suffix
		err := r.folder.replace(name, <-r.images)
		if err == nil && q.order.ImagePrefix != "" && q.kind.Uploads.Foreign(q.options.Credentials) == nil && !q.kind.Environment {
			err = q.kind.Library.export(r.folder, name, r.imageKey(suffix))
		}
		r.problems.Report("images", err)
	}
}

// imageKey is the path of an image below ExportFolder. After one that it must spare, a part keeps the second prefix.
func (r *recording) imageKey(suffix string) string {
	prefixes := r.sequence.imageName()
	n := store.Name{Key: prefixes.Key + suffix, Second: prefixes.Second + suffix, Origin: prefixes.Origin}
	if r.sequence.kind.Library.exportKey(n, r.folder.path) == n.Second {
		r.imagePrefix = prefixes.Second
	}
	return cmp.Or(r.imagePrefix, prefixes.Key) + suffix
}
