package spool

import (
	"context"
	"errors"
	"sync"

	"github.com/fjord-media/fjord/internal/component"
)

// MaxQueued is how many bytes may wait for the disk.
const MaxQueued = 16 << 20

// ErrSlowDisk says that the disk does not keep up.
var ErrSlowDisk = errors.New("the disk is too slow")

// Queue runs the writes of a component in order, so that its media never wait for them.
type Queue struct {
	failed func(error) // of any job

	mu      sync.Mutex
	jobs    []job
	queued  int
	closed  bool
	changed sync.Cond
}

type job struct {
	size int // of the data that it keeps in memory
	do   func() error
}

// NewQueue makes one that passes the errors of its jobs to failed.
func NewQueue(failed func(error)) *Queue {
	q := &Queue{failed: failed}
	q.changed.L = &q.mu
	return q
}

// Full reports whether size more bytes would exceed MaxQueued.
func (q *Queue) Full(size int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.queued+size > MaxQueued
}

// Add queues a job that keeps size bytes in memory.
func (q *Queue) Add(size int, do func() error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.jobs = append(q.jobs, job{size, do})
	q.queued += size
	q.changed.Signal()
}

// Start runs the queue beside a component. Its result closes the queue, and returns when everything is written.
func (q *Queue) Start(s *component.Seat) (finish func()) {
	await := component.GoAwaited(s, "disk", func() error { return q.Run(context.Background()) })
	return func() {
		q.Close()
		await()
		_ = q.Run(context.Background()) // a component that has ended during its takeover starts no goroutine, but holds media
	}
}

// Run writes what is queued, until Close.
func (q *Queue) Run(context.Context) error {
	for j := q.next(job{}); j.do != nil; j = q.next(j) {
		if err := j.do(); err != nil {
			q.failed(err)
		}
	}
	return nil
}

// next waits for the job that follows one that is done. It returns the zero job after the last one.
func (q *Queue) next(done job) (j job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.queued -= done.size
	for len(q.jobs) == 0 && !q.closed {
		q.changed.Wait()
	}

	if len(q.jobs) > 0 {
		j = q.jobs[0]
		q.jobs[0], q.jobs = job{}, q.jobs[1:]
	}
	return j
}

// Close has Run return once everything is written.
func (q *Queue) Close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	q.changed.Signal()
}
