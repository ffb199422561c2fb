// Package lowpriority runs bulk work so that it uses idle CPU time in full, and delays other work little.
//
// Go has no priorities. It runs all ready goroutines in turn, and polls the network only when none is
// ready, or every 10 ms. With many busy goroutines, each step of a request would wait for all of them.
//
// Each receiver of a transfer has a goroutine of Pion, which sends up to 256 KiB at once. A lower budget of
// deliveries would protect requests too, but would slow files on an idle node. Without any idle time,
// transfers still get a millisecond in every 10 to 30 ms. TestBenchIsolation measures the result.
package lowpriority

import (
	"os"
	"runtime"
	"sync"
	"time"
)

// timeSlice is how long bulk work keeps a CPU before it yields. A yield takes a few microseconds.
const timeSlice = time.Millisecond

// Queue runs one function at a time for each CPU, in the order of the calls. The zero value is ready.
type Queue struct {
	once sync.Once
	// free has an entry for each CPU without a function: the time that it has used since it yielded.
	free chan time.Duration
}

// Do runs a short function that does not block. The caller must hold no lock that other work needs.
func (q *Queue) Do(fn func()) {
	q.once.Do(func() {
		q.free = make(chan time.Duration, runtime.GOMAXPROCS(0))
		for range cap(q.free) {
			q.free <- 0
		}
	})
	used := <-q.free
	defer func() { q.free <- used }()
	if used >= timeSlice {
		yield()
		used = 0
	}
	began := time.Now()
	fn()
	used += time.Since(began)
}

// pipe has no data between two calls of yield.
var pipe struct {
	sync.Mutex
	r, w *os.File
}

// yield returns after the runtime has polled the network. runtime.Gosched would not cause a poll, and
// a sleep would leave the CPU idle for a millisecond. After an error, the caller only keeps its CPU longer.
func yield() {
	pipe.Lock()
	defer pipe.Unlock()
	if pipe.r == nil {
		var err error
		if pipe.r, pipe.w, err = os.Pipe(); err != nil {
			return
		}
	}
	raw, err := pipe.r.SyscallConn()
	if err != nil {
		return
	}
	var b [1]byte
	written := false
	// The first call makes the pipe readable, but reports that it is not. Only a poll causes the second.
	_ = raw.Read(func(uintptr) bool {
		if written {
			return true
		}
		_, err := pipe.w.Write(b[:])
		written = err == nil
		return !written
	})
	if written {
		_, _ = pipe.r.Read(b[:])
	}
}
