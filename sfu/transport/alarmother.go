//go:build !linux

package transport

import (
	"sync/atomic"
	"time"
)

// alarm lets one goroutine sleep.
type alarm struct{ closed atomic.Bool }

func newAlarm() (*alarm, error) { return &alarm{}, nil }

// sleep takes nanoseconds. It reports false after close.
func (a *alarm) sleep(wait int64) bool {
	time.Sleep(time.Duration(wait))
	return !a.closed.Load()
}

func (a *alarm) close() { a.closed.Store(true) }
