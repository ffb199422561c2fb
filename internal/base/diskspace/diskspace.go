// Package diskspace decides which writers stop when a disk fills, so that the state file keeps its space.
package diskspace

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
)

// Level is a limit of free space. A filling disk passes them in this order.
type Level int

// The levels.
const (
	// Low: no recording starts, streams are not copied, and live streams keep a short window.
	Low Level = iota
	// Scarce: recordings and stored streams end.
	Scarce
	// Critical: live streams end, and the event log stops growing.
	Critical
	// Full: the next write to the state file may fail.
	Full
)

const (
	// maxReserve is left when recordings end, however low FJ_MIN_FREE_DISK is. A small disk keeps an eighth.
	maxReserve = 64 << 20
	// watchPeriod lets writers use a quarter of maxReserve between two checks, at 500 Mbit/s.
	watchPeriod = 250 * time.Millisecond
)

// ErrNoSpace is wrapped by the errors of Check.
var ErrNoSpace = errors.New("no space left")

// Disk is the file system of a folder, which need not exist yet.
type Disk struct {
	Machine machine.Machine
	Folder  string
	MinFree uint64 // FJ_MIN_FREE_DISK in bytes
}

// Space is a measurement in bytes. With a Size of 0 it is unknown, and below no Level.
type Space struct{ Free, Size, minFree uint64 }

// Space may block as long as the disk does.
func (d Disk) Space() Space {
	free, size := d.Machine.DiskSpace(d.Folder)
	return Space{free, size, d.MinFree}
}

// Limit is the free space below which a level applies.
func (s Space) Limit(l Level) uint64 {
	reserve := min(maxReserve, s.Size/8)
	switch {
	case s.Size == 0:
		return 0
	case l == Low:
		return max(s.minFree, 2*reserve)
	case l == Scarce: // uploaded streams also run on a disk that is smaller than minFree
		return max(min(s.minFree/2, s.Size/4), reserve)
	case l == Critical:
		return reserve / 2
	}
	return reserve / 16
}

// Below reports whether a level applies.
func (s Space) Below(l Level) bool { return s.Free < s.Limit(l) }

// Spare is how much can be written before a level applies. It is unlimited if the space is unknown.
func (s Space) Spare(l Level) uint64 {
	if s.Size == 0 {
		return math.MaxUint64
	}
	return s.Free - min(s.Free, s.Limit(l))
}

// Check returns an error with the figures if a level applies.
func (d Disk) Check(l Level) error {
	s := d.Space()
	if !s.Below(l) {
		return nil
	}
	return fmt.Errorf("%w on the disk: %.1f MiB are free, and the limit is %.1f MiB", ErrNoSpace, mebibytes(s.Free), mebibytes(s.Limit(l)))
}

func mebibytes(n uint64) float64 { return float64(n) / (1 << 20) }

// Watch returns the first error of Check, or nil when ctx is done.
func (d Disk) Watch(ctx context.Context, l Level) error {
	tick := time.NewTicker(watchPeriod)
	defer tick.Stop()
	for {
		if err := d.Check(l); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}
