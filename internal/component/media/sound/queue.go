package sound

import "runtime"

// Agents and phones have a Queue each, so that too many of one kind do not delay the other.
var (
	AgentQueue = newQueue(runtime.GOMAXPROCS(0))
	PhoneQueue = newQueue(runtime.GOMAXPROCS(0))
)

// Queue lets only as many goroutines run a codec as the process has CPUs. The others wait here instead of in
// Go's run queues, where each that has a backlog would hold up the forwarding of packets for a time slice of 10 ms.
type Queue struct{ running chan struct{} }

func newQueue(size int) Queue { return Queue{make(chan struct{}, size)} }

// Do runs the work for one frame, or for a few cheap ones, in its turn. work must not wait for a network or a disk.
func (q Queue) Do(work func()) {
	contended := len(q.running) == cap(q.running)
	q.running <- struct{}{}
	defer func() { <-q.running }()
	work()
	if contended {
		// The next in line would inherit the time slice, and Go's scheduler rarely looks at its global queue
		// while the local one has work. The goroutines that the network has woken wait there.
		runtime.Gosched()
	}
}
