package mediaload

import (
	"sync/atomic"
	"time"
)

// lateAfter exceeds the time that an agent's audio may wait for a missing packet or frame.
const lateAfter = 150 * time.Millisecond

// Lateness counts the audio frames of agents and phones that a node has decoded or played late.
// An sfu.Member has that of its node.
type Lateness struct{ frames atomic.Int64 }

// Note takes how long after its time a frame is handled. Any goroutine may call it, and l may be nil.
func (l *Lateness) Note(delay time.Duration) {
	if l != nil && delay > lateAfter {
		l.frames.Add(1)
	}
}

// Frames is the count since the node started.
func (l *Lateness) Frames() int64 { return l.frames.Load() }
