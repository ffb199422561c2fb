// Package eventlog keeps the media events that a client has not acknowledged, so that they can be
// resent on its next websocket.
package eventlog

// MaxBytes bounds a Log. Beyond it the oldest events are dropped, and a client that has not
// received them cannot resume.
const MaxBytes = 1 << 20

// Log numbers events from 1. The zero value is empty.
type Log struct {
	events  [][]byte
	dropped uint64 // how many came before events[0]
	bytes   int
}

// After makes a Log whose next event follows a number.
func After(number uint64) Log { return Log{dropped: number} }

// All returns the events that are kept, and how many came before them.
func (l *Log) All() (dropped uint64, events [][]byte) { return l.dropped, l.events }

// Add keeps an event, which must not change afterwards.
func (l *Log) Add(event []byte) {
	l.events, l.bytes = append(l.events, event), l.bytes+len(event)
	for l.bytes > MaxBytes {
		l.dropOldest()
	}
}

// Acknowledge drops the events up to a number.
func (l *Log) Acknowledge(received uint64) {
	for l.dropped < received && len(l.events) > 0 {
		l.dropOldest()
	}
}

// After returns the events that follow a number. ok is false if some of them were dropped, or if
// the number has not been given yet.
func (l *Log) After(received uint64) (events [][]byte, ok bool) {
	if received < l.dropped || received-l.dropped > uint64(len(l.events)) {
		return nil, false
	}
	return l.events[received-l.dropped:], true
}

func (l *Log) dropOldest() {
	l.bytes -= len(l.events[0])
	l.events[0], l.events = nil, l.events[1:]
	l.dropped++
}
