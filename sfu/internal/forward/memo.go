package forward

import "sync/atomic"

// Memo is where a dialect keeps its description of a track, for all of the track's receivers.
func Memo(t *Track) *atomic.Pointer[any] { return &t.memo }
