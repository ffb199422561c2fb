package recording

import (
	"context"
	"time"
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
	tick := time.NewTicker(checkpointPeriod)
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		r.sequence.update(func(*state) {})
		r.problems.Report("bucket", r.sequence.kind.Uploads.FaultOf(r.sequence.options["credentials"]))
		r.upload.NoteProblem(r.seat.Problem().Past)
		err := r.checkpoint(n%syncEvery == 0)
		if err != nil {
			return err
		}
	}
}

// checkpoint writes the images that wait. With all set, or after a change of the files, it also makes the report
// and the media durable. The report is first: Repair can drop the entry of a lost file, but cannot describe a file.
func (r *recording) checkpoint(all bool) error {
	r.writeImages()
	if !r.report.takeChange() && !all {
		return nil
	}
	text, err := r.report.marshal(r.seat.Room())
	if text != nil {
		err = r.folder.replace(reportName, text)
	}
	failure := r.folder.sync() // also on a full disk, which refuses the report
	if err != nil {
		return err
	}
	return failure
}
