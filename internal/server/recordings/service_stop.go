package recordings

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// meetingTime is the least time that a stop has for uploads and unfinished meeting files together.
// A stop without a drain then still ends within the 10 s that Docker waits.
const meetingTime = 5 * time.Second

// syncTime is for the last changes of the ledger.
const syncTime = time.Second

// successorWait is short, because the other nodes may be stopping too.
const successorWait = 2 * time.Second

var (
	errTimeOut   = errors.New("the time for the stop has run out")
	errContinued = errors.New("another node continues the recording")
)

// Ending is what a stop knows of the drain before it.
type Ending struct {
	Drained bool
	// Unused is the time that the drain had left. Meeting files may take it, until Forced is closed.
	Unused time.Duration
	Forced <-chan struct{}
	// Limit, if set, replaces all of these times, because calls wait for the next start.
	Limit time.Duration
	// CollectBy, if set, ends the wait until other nodes have collected the segments of streams that have moved.
	CollectBy time.Time
	// Restarts says that no node continues, and that the next start has this disk. Other nodes may still be connected.
	Restarts bool
}

// FlushTime bounds FlushUploads, apart from Unused and the wait until CollectBy.
func (e Ending) FlushTime() time.Duration {
	uploads, meetings := e.uploadTimes()
	return max(uploads, meetings) + syncTime
}

// uploadTimes returns the time for uploads, and the least time for them and the meeting files together.
func (e Ending) uploadTimes() (uploads, meetings time.Duration) {
	switch {
	case e.Limit > 0:
		return e.Limit, e.Limit
	case e.Drained:
		return DrainedUploadTime, DrainedUploadTime
	}
	return store.FlushIdle, meetingTime
}

// meetingContext ends after least, and after the drain's unused time or a second signal.
func (e Ending) meetingContext(ctx context.Context, least time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, least+e.Unused)
	timer := run.Timer(least, run.EndNode, func() {
		select {
		case <-e.Forced:
			cancel()
		case <-ctx.Done():
		}
	})
	return ctx, func() {
		timer.Stop()
		cancel()
	}
}

// secureMeetings makes the unfinished meeting files that have a bucket independent of this disk,
// which the next process may not get.
func (s *Service) secureMeetings(ctx context.Context) {
	if s.opts.Config.RestartInPlace && len(s.opts.Nodes.Others()) == 0 {
		return
	}
	s.awaitSuccessors(ctx)
	folder, _ := filepath.Abs(s.opts.Config.ResourcesBasePath) // it fails only without a working directory
	for _, u := range s.Ledger.Stop() {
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
	switch actionAtStop(u, s.joiner.HasBucket(u.Job), s.roomsMove()) {
	case reportUnfinished:
		return errors.New("its join or its upload has not finished")
	case copyOnly:
		return s.copyParts(ctx, u.Manifest)
	case uploadOnly:
		return s.uploadPreliminary(ctx, u)
	case uploadAndCopy:
		return s.uploadWhileCopying(ctx, u)
	}
	return nil
}

// uploadWhileCopying does both together, because either can take all the time that is left.
func (s *Service) uploadWhileCopying(ctx context.Context, u ledger.Unjoined) error {
	uploading, endUpload := context.WithCancelCause(ctx)
	var copying run.Parallel
	copying.Go(func() error {
		err := s.copyParts(ctx, u.Manifest)
		if err != nil {
			s.main.Error("No other node has the parts of a meeting file. If another node continues the recording, its file lacks them. "+
				"Keep this node's disk, and start the node again", "room_id", u.Room, "component_id", u.Component, "reason", err)
			return nil
		}
		for uploading.Err() == nil && !s.isContinued(u) {
			time.Sleep(10 * time.Millisecond)
		}
		endUpload(errContinued) // a slow upload must not replace the successor's file
		return nil
	})
	err := s.uploadPreliminary(uploading, u)
	endUpload(nil)
	_ = copying.Wait()
	if errors.Is(context.Cause(uploading), errContinued) {
		return nil
	}
	return err
}

// isContinued reports whether another node has begun a later part of a recording.
func (s *Service) isContinued(u ledger.Unjoined) bool {
	return slices.ContainsFunc(s.Ledger.Stop(), func(o ledger.Unjoined) bool { return o.Room == u.Room && o.Component == u.Component && !o.Latest })
}

// roomsMove reports whether another node can take this node's rooms.
func (s *Service) roomsMove() bool { return s.opts.Spans && len(s.opts.Nodes.Others()) > 0 }

// awaitSuccessors gives the nodes that have just taken the spanning rooms time to begin their parts.
func (s *Service) awaitSuccessors(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, successorWait)
	defer cancel()
	awaited := func(u ledger.Unjoined) bool { return mayMove(u, s.roomsMove()) && s.joiner.HasBucket(u.Job) }
	for ctx.Err() == nil && slices.ContainsFunc(s.Ledger.Stop(), awaited) {
		time.Sleep(10 * time.Millisecond)
	}
}

// copyParts gives this disk's composed files of a recording to another node.
func (s *Service) copyParts(ctx context.Context, m ledger.Manifest) error {
	parts, successor := partsToCopy(m, s.Library.HasComposed)
	var errs []error
	for _, p := range parts {
		holder, err := s.Disk.Share(ctx, m.Room, p.Name, recording.ComposedName, successor)
		switch {
		case errors.Is(err, fs.ErrNotExist): // the meeting file has been delivered meanwhile
		case err != nil:
			errs = append(errs, fmt.Errorf("cannot copy %s: %w", p.Name, err))
		default:
			s.main.Info("Another node has a part of a meeting file", "room_id", m.Room, "component_id", m.Component, "part", p.Name, "node", holder.Name)
			if p.Location != "" { // otherwise the part's other files are still only on this disk
				s.Ledger.Relocate(m.Room, p.Name, holder.Name, holder.Address)
			}
		}
	}
	return errors.Join(errs...)
}

func (s *Service) uploadPreliminary(ctx context.Context, u ledger.Unjoined) error {
	key, err := s.joiner.UploadPreliminary(ctx, u.Job)
	if key != "" && err == nil { // one that lacks a part has left the requested key alone
		s.Ledger.NoteKey(u.Room, u.Component, key)
	}
	if key != "" {
		s.main.Info("Uploaded a preliminary meeting file", "room_id", u.Room, "component_id", u.Component, "key", key)
	}
	return err
}
