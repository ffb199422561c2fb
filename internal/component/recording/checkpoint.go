package recording

import (
	"cmp"
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	// checkpointPeriod is how often a recording stores its state, its images and a changed list of files.
	checkpointPeriod = time.Second
	// syncEvery is how many checkpoints pass between two syncs of all files. A composed video is up to 3 s
	// behind the room, and a power loss may cost 6 s.
	syncEvery = 2
)

// checkpoints does the waiting for the disk, so that no writer of media has to.
func (r *recording) checkpoints(ctx context.Context) error {
	if !r.awaitOpen() {
		return nil
	}

	n := 0
	return run.Every(ctx, checkpointPeriod, func() error {
		r.sequence.update(func(*state) {})
		r.problems.Report("bucket", r.sequence.kind.Uploads.FaultOf(r.sequence.options.Credentials))
		r.upload.NoteProblem(r.seat.Problem().Past)
		n++
		return r.checkpoint(n%syncEvery == 0)
	})
}

// checkpoint writes the images that wait. With all set, or after a change of the files, it also makes the report
// and the media durable. The report is first: Repair can drop the entry of a lost file, but cannot describe a file.
func (r *recording) checkpoint(all bool) error {
	r.writeImages()
	changed := r.report.changed.Swap(false)
	if !changed && !all {
		return nil
	}
	text, err := r.report.marshal(r.seat.Room())
	if text != nil {
		err = r.folder.replace(reportName, text)
	}
	return cmp.Or(err, r.folder.sync()) // it syncs also on a full disk, which refuses the report
}
