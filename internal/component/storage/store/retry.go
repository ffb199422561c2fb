package store

import (
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"time"

	"github.com/fjord-media/fjord/internal/rules/project"
)

const (
	firstBackoff = 250 * time.Millisecond
	maxBackoff   = 30 * time.Second
	// maxRefusedBackoff applies while the store refuses: an operator has to act first.
	maxRefusedBackoff = 5 * time.Minute
	// reportAfter is how long an upload fails without progress before the backend is notified.
	reportAfter = time.Minute
)

// backoff is the retry schedule of one upload.
type backoff struct {
	delay time.Duration
	since time.Time // of the first failure without progress
}

// next is the delay after a failed attempt; the first one counts as progressed. overdue reports that the failure should be reported.
func (b *backoff) next(now time.Time, progressed, refused bool) (delay time.Duration, overdue bool) {
	if progressed {
		b.delay, b.since = firstBackoff/2, now
	}
	limit := maxBackoff
	if refused {
		limit = maxRefusedBackoff
	}
	b.delay = min(2*b.delay, limit)
	return b.delay - rand.N(b.delay/4), refused || now.Sub(b.since) >= reportAfter
}

// run uploads until it succeeds, the operator deletes the recording, or ctx is done. second says
// that an earlier stream with the same destination is pending, and should get the prefix.
func (up *Upload) run(ctx context.Context, second bool) {
	u := up.uploads
	var x *transfer
	var schedule backoff
	concludes := up.invalid == nil && up.entry.Kind == KindSegments
	for reported := false; ; {
		if _, err := os.Lstat(up.journal); errors.Is(err, fs.ErrNotExist) {
			up.Log().Warn("Upload cancelled: the recording was deleted")
			up.end(up.outcome(errors.New("the recording was deleted before it was uploaded")))
			return
		}
		err := u.group.Try("upload", func() (err error) { // the journal stays on disk, so it would end every later run too
			if concludes {
				return up.conclude(ctx)
			}
			if x == nil {
				x, err = up.prepare(second)
			}
			if err != nil {
				return err
			}
			if err := up.awaitEarlier(ctx, up.keys...); err != nil {
				return err
			}
			return u.slots.run(ctx, project.Of(up.entry.Room), x.target, x.attempt)
		})
		if err == nil && concludes {
			up.concluded()
			return
		}
		if err == nil {
			up.arrived(x)
			return
		}
		if ctx.Err() != nil {
			return
		}
		unprepared := x == nil && up.conclusion == nil
		permanent := unprepared || up.entry.Local || Refused(err) || errors.Is(err, errTaken)
		if errors.Is(err, fs.ErrNotExist) { // a file was deleted, so the count of sent files is void
			x, _ = nil, os.Remove(up.journal+progressSuffix)
		}
		u.mu.Lock()
		progressed := up.failure == nil || schedule.since.IsZero()
		u.mu.Unlock()
		delay, overdue := schedule.next(time.Now(), progressed, permanent)
		if overdue && !reported {
			reported = true
			u.failed.Add(1)
			up.Log().Error("Upload failed. The files stay on disk, and the node keeps trying", "reason", err)
			o := up.outcome(err)
			o.Retrying = true
			u.options.Report(o)
		} else {
			up.Log().Warn("Upload attempt failed", "reason", err, "next_try_in", delay.Round(time.Millisecond))
		}
		u.mu.Lock()
		up.failure, up.failedAt, up.refused = err, time.Now(), permanent
		u.mu.Unlock()
		select {
		case <-time.After(delay):
		case <-up.wake:
		case <-ctx.Done():
			return
		}
	}
}

func (up *Upload) prepare(second bool) (*transfer, error) {
	if up.invalid != nil {
		return nil, up.invalid
	}
	target, err := up.target()
	if err != nil {
		return nil, err
	}
	x, err := newTransfer(up, target)
	if err != nil {
		return nil, err
	}
	if second && x.shared() && x.Sent == 0 {
		x.Apart = true
		x.save()
	}
	return x, nil
}

// progressed notes that a file or a part has arrived.
func (up *Upload) progressed() {
	up.uploads.mu.Lock()
	defer up.uploads.mu.Unlock()
	up.failure, up.refused = nil, false
}

// arrived deletes what is not kept, now that the bucket has all files.
func (up *Upload) arrived(x *transfer) {
	o := up.outcome(nil)
	prefix := x.prefix()
	if only := up.entry.Selection.Only; only != "" {
		prefix = x.key(only)
		o.Key = prefix
	}
	o.Location, o.Uploaded = "s3://"+x.target.Bucket+"/"+prefix, true
	up.uploads.options.Ending(up.journal, o)
	if err := up.forget(!up.entry.Keep); err != nil {
		up.Log().Warn("Cannot delete an uploaded recording", "reason", err)
	}
	switch {
	case o.NothingElse && o.Err != nil:
		up.Log().Error("Part of a recording is incomplete. It stays on disk until the meeting file is joined", "reason", o.Err)
	case o.NothingElse:
		up.Log().Info("Part of a recording finished. It stays on disk until the meeting file is joined")
	case o.Err != nil:
		up.Log().Error("Uploaded an incomplete recording", "bucket", x.target.Bucket, "prefix", prefix, "reason", o.Err)
	case o.Excepted:
		up.Log().Info("Uploaded the files of a part, except the one that stays on disk for the meeting file", "bucket", x.target.Bucket, "prefix", prefix)
	default:
		up.Log().Info("Uploaded", "bucket", x.target.Bucket, "prefix", prefix)
	}
	up.end(o)
}
