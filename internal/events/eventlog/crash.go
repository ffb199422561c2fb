package eventlog

import (
	"cmp"
	"strconv"
	"sync/atomic"
	"time"
)

// crash is the end of an earlier process without Close. The state file keeps it through failed
// starts and early stops, until its closing events are in the log.
type crash struct {
	found    bool
	at       atomic.Int64 // Unix milliseconds; 0: not determined yet
	reported atomic.Bool
}

func (c *crash) restore(marker []byte) {
	at, _ := strconv.ParseInt(string(marker), 10, 64) // a running process stores no time
	c.found = true
	c.at.Store(at)
}

// marker is what Close leaves in the state file.
func (c *crash) marker() []byte {
	if !c.found || c.reported.Load() {
		return nil
	}
	return strconv.AppendInt(nil, c.at.Load(), 10)
}

// Crashed reports whether Open found a crash whose closing events are due.
func (l *Log) Crashed() bool { return l.crash.found }

// CrashTime returns the estimate of the first start after the crash. A later start would mistake
// the events since then for events before the crash.
func (l *Log) CrashTime(estimate time.Time) time.Time {
	if l.crash.at.CompareAndSwap(0, max(estimate.UnixMilli(), 0)) {
		return estimate
	}
	return time.UnixMilli(l.crash.at.Load())
}

// CrashReported notes that the closing events have been appended.
func (l *Log) CrashReported() { l.crash.reported.Store(true) }

// stopNote is what a process says to the next one about its stop. Only Close stores it.
type stopNote struct {
	found string
	next  atomic.Pointer[string] // nil: found, because this process has not acted on it
}

func (n *stopNote) record() []byte {
	if text := *cmp.Or(n.next.Load(), &n.found); text != "" {
		return []byte(text)
	}
	return nil
}

// StopNote returns what the previous process has given to SetStopNote.
func (l *Log) StopNote() string { return l.note.found }

// SetStopNote replaces the note for the next process.
func (l *Log) SetStopNote(text string) { l.note.next.Store(&text) }
