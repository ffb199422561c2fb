//go:build !linux

package localrooms

import "time"

// nap leaves the wait to the caller's timer.
func nap(time.Duration) {}
