package localrooms

import (
	"time"

	"golang.org/x/sys/unix"
)

// nap blocks its thread for at most about d. On Linux, a timer of an idle Go program takes at least a millisecond.
func nap(d time.Duration) {
	_ = unix.Nanosleep(new(unix.NsecToTimespec(d.Nanoseconds())), nil) // after a signal, the caller's timer has the rest
}
