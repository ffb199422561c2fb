package transport

import (
	"sync/atomic"
	"time"
)

// alarm lets one goroutine sleep.
type alarm interface {
	// sleep takes nanoseconds, and may end early. It reports false after close.
	sleep(wait int64) bool
	close()
}

// newAlarm needs the open port. A kernel timer would not follow the time of a simulation.
func (s *Socket) newAlarm() (alarm, error) {
	if s.portable != nil {
		return &runtimeAlarm{}, nil
	}
	return newSystemAlarm()
}

type runtimeAlarm struct{ closed atomic.Bool }

func (a *runtimeAlarm) sleep(wait int64) bool {
	time.Sleep(time.Duration(wait))
	return !a.closed.Load()
}

func (a *runtimeAlarm) close() { a.closed.Store(true) }
