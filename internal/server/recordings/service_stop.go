package recordings

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
)

// meetingTime is the least time that a stop has for uploads and unfinished meeting files together.
// A stop without a drain then still ends within the 10 s that Docker waits.
const meetingTime = 5 * time.Second

var errTimeOut = errors.New("the time for the stop has run out")

// secureMeetings makes the unfinished meeting files that have a bucket independent of this disk,
// which the next process may not get.
func (s *Service) secureMeetings(ctx context.Context) {
	if s.opts.Config.RestartInPlace && len(s.opts.Nodes.Others()) == 0 {
		return
	}
	folder, _ := filepath.Abs(s.opts.Config.ResourcesBasePath) // it fails only without a working directory
	for _, u := range s.Ledger.Stop() {
		if !s.joiner.HasBucket(u.Job) {
			continue
		}
		err := s.secureMeeting(ctx, u)
		if err != nil && ctx.Err() != nil {
			err = fmt.Errorf("%w: %w", errTimeOut, err)
		}
		if err != nil {
			s.main.Error("Stopping with a meeting file that is not complete in its bucket. Keep this node's disk, and start the node again",
				"room_id", u.Room, "component_id", u.Component, "folder", filepath.Join(folder, recording.KeptFolder, u.Room), "reason", err)
		}
	}
}

func (s *Service) secureMeeting(ctx context.Context, u ledger.Unjoined) error {
	switch {
	case u.Delivering:
		return errors.New("its join or its upload has not finished")
	case !u.Latest:
		return nil
	}
	return s.uploadPreliminary(ctx, u)
}

func (s *Service) uploadPreliminary(ctx context.Context, u ledger.Unjoined) error {
	key, err := s.joiner.UploadPreliminary(ctx, u.Job)
	if key != "" {
		s.main.Info("Uploaded a preliminary meeting file", "room_id", u.Room, "component_id", u.Component, "key", key)
	}
	return err
}
