package hls

import "github.com/fjord-media/fjord/internal/component/storage/spool"

// disk is the archive of a stream with the queue of its writes.
type disk struct {
	archive
	*spool.Queue
	// atKeyframe runs before each segment that starts with one, and may replace the archive.
	atKeyframe func()
}

func newDisk(a archive, failed func(error)) *disk {
	return &disk{archive: a, Queue: spool.NewQueue(failed), atKeyframe: func() {}}
}
