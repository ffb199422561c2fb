package eventlog

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

type smallDisk struct {
	machine.System
	free atomic.Uint64
}

func (d *smallDisk) DiskSpace(string) (free, size uint64) { return d.free.Load(), 16 << 20 }

func TestLogStopsGrowingOnANearlyFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &smallDisk{}
		store, err := statestore.Open(statestore.Options{Base: t.TempDir(), Logger: slog.New(slog.DiscardHandler), Machine: disk})
		must(t, err)
		l := open(t, "", Options{Store: store})
		grow := func(free uint64) Usage {
			disk.free.Store(free)
			for range 10 {
				for range 10 {
					l.Append(Record{Message: make([]byte, 10<<10)})
				}
				time.Sleep(2 * flushDelay)
				synctest.Wait() // a second flush may be due at this very instant
			}
			return l.Usage()
		}
		before, full, after := grow(8<<20), grow(512<<10), grow(8<<20)
		if before.EvictedRoutine != 0 || full.EvictedRoutine == 0 || full.Bytes > before.Bytes*9/8 || full.Bytes < before.Bytes*7/8 {
			t.Errorf("with space: %+v, without: %+v", before, full)
		}
		if after.EvictedRoutine != full.EvictedRoutine {
			t.Errorf("with space again: %+v", after)
		}
	})
}
