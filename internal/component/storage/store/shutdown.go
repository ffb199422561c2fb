package store

import (
	"context"
	"path/filepath"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	// assumedRate, in bytes per second, is what a drain expects of the link to the store.
	assumedRate = 2_500_000
	// splitMargin is added to the expected duration of the uploads.
	splitMargin = 10 * time.Second
	// FlushIdle is how long Flush retries uploads that fail.
	FlushIdle = 2500 * time.Millisecond
)

// Split is closed when the component should finish this recording and begin another, so that
// the node can upload most of it before it stops.
func (up *Upload) Split() <-chan struct{} { return up.split }

// Deadline says that the node ends its rooms after remaining. It splits the running recordings
// once their upload would take about that long, unless Flush has time for them.
func (u *Uploads) Deadline(remaining time.Duration) {
	running := u.matching(func(up *Upload) bool { return up.writing && !up.splitting && !up.entry.Local })
	var bytes int64
	for _, up := range running {
		_, size := up.measure()
		bytes += size
	}
	needed := time.Duration(bytes/(assumedRate/1000)) * time.Millisecond
	if needed <= FlushIdle || remaining > needed+splitMargin {
		return
	}
	u.options.Logger.Info("Splitting the running recordings to upload them before the drain ends", "recordings", len(running), "bytes", bytes)
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, up := range running {
		if !up.splitting {
			up.splitting = true
			close(up.split)
		}
	}
}

// Flush gives the uploads a last chance before the node stops. It returns when none is left that
// could succeed, when all have been failing for FlushIdle, or when ctx is done.
func (u *Uploads) Flush(ctx context.Context) {
	began := time.Now()
	hopeful := func(up *Upload) bool { return !up.refused || up.failedAt.Before(began) }
	for working, retried := began, (time.Time{}); len(u.matching(hopeful)) > 0 && time.Since(working) < FlushIdle; {
		if len(u.matching(func(up *Upload) bool { return up.failure == nil })) > 0 {
			working = time.Now()
		}
		if time.Since(retried) >= firstBackoff {
			u.Retry()
			retried = time.Now()
		}
		if !run.Sleep(ctx, 10*time.Millisecond) {
			return
		}
	}
}

// Close ends the uploads, and logs those that are left for the next start.
func (u *Uploads) Close(ctx context.Context) error {
	err := u.group.StopAndWait(ctx)
	u.guard.direct.CloseIdleConnections()
	for _, up := range u.matching(func(up *Upload) bool { return !up.writing }) {
		up.release()
	}
	for _, s := range u.Status() {
		folder, _ := filepath.Abs(s.Folder)
		attrs := []any{"room_id", s.Room, "folder", folder}
		if s.Failure != nil {
			attrs = append(attrs, "reason", s.Failure)
		}
		u.options.Logger.Error("Stopping with a pending upload. Keep this directory: the node continues the upload at its next start", attrs...)
	}
	return err
}
