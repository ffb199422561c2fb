package statestore

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	watchPeriod = time.Second
	// recoveryTime is how long a disk must work before its node takes rooms again. On a full disk, a
	// small write may succeed between two that fail.
	recoveryTime = 5 * time.Second
)

// Unwritable is why changes should go to another node's disk, or nil. Unlike Err, it does not block,
// ignores a brief stall, and also reports a full disk on which no write has failed yet.
func (s *Store) Unwritable() error {
	if s == nil {
		return nil
	}
	if err := s.Writes().Failure; err != nil {
		return err
	}
	if cause := s.problem.Load(); cause != nil {
		return *cause
	}
	return nil
}

// Space is that of the file's disk, and unknown without a file.
func (s *Store) Space() diskspace.Space {
	if s == nil {
		return diskspace.Space{}
	}
	return s.volume.Space()
}

func (s *Store) watch(ctx context.Context) error {
	var failedAt time.Time
	for {
		if err := s.findProblem(); err != nil {
			if failedAt = time.Now(); s.problem.Swap(&err) == nil {
				s.log.Error("the disk of the state file is full or fails; in a cluster, new rooms and spanning rooms go to other nodes", "file", s.path, "error", err)
			}
		} else if time.Since(failedAt) >= recoveryTime && s.problem.Swap(nil) != nil {
			s.log.Info("The disk of the state file works again, so this node takes rooms", "file", s.path)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(run.UntilAligned(watchPeriod)):
		}
	}
}

func (s *Store) findProblem() error {
	if err := s.Writes().Failure; err != nil {
		return err
	}
	if err := s.disk.check(); err != nil {
		return err
	}
	return s.volume.Check(diskspace.Full)
}
