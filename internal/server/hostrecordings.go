package server

import (
	"context"

	"github.com/fjord-media/fjord/internal/services/hostrec"
	"github.com/fjord-media/fjord/room"
)

func (f *frontend) recorder() hostrec.Recorder {
	program, _ := findFFmpeg(f.server.cfg.FFmpeg) // components has logged the error
	return hostrec.Recorder{Bucket: f.uploads, NoFFmpeg: program == ""}
}

// noteHostRecording does not block. It need not succeed, because a host's request also reads the event log.
func (f *frontend) noteHostRecording(e room.Event) {
	c := f.server.nodes.cluster.Load()
	if c == nil {
		return
	}
	f.group.Go("host recording", func(ctx context.Context) error {
		if err := hostrec.Note(ctx, c.Anywhere(), e); err != nil {
			f.server.main.Debug("cannot store the outcome of a recording with its room", "room_id", e.Room(), "error", err)
		}
		return nil
	})
}
