package simnet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// SlowSyncs gives each sync of package durable below a folder the time that latency returns, until the test ends. The
// folder is that of one host. Syncs overlap, as on a disk with a queue.
//
// Simulated time freezes while a goroutine waits for a sync.Mutex. So code that syncs under one, instead of a
// durable.Mutex, makes the test hang, and the dump at its timeout shows where.
func SlowSyncs(t testing.TB, folder string, latency func() time.Duration) {
	const separator = string(filepath.Separator)
	t.Cleanup(durable.Observe(func(file *os.File) {
		if strings.HasPrefix(file.Name()+separator, filepath.Clean(folder)+separator) {
			time.Sleep(latency())
		}
	}))
}

// SetSyncLatency sets the time of each commit of the state file, and of each sync in the folders of Mount. See SlowSyncs.
func (h *Host) SetSyncLatency(d time.Duration) { h.syncLatency.Store(int64(d)) }

// Mount says that a folder is on the host's disk. A simulated server does that for its resources.
func (h *Host) Mount(t testing.TB, folder string) {
	if _, known := h.mounts.LoadOrStore(folder, nil); !known {
		SlowSyncs(t, folder, func() time.Duration { return time.Duration(h.syncLatency.Load()) })
	}
}
