package resend

import (
	"cmp"
	"math/rand/v2"
	"sync"
	"sync/atomic"
)

// maxEarly bounds the bytes of the messages that a Receiver keeps before their turn. It requests further ones again.
const maxEarly = 1 << 20

type numbered struct {
	number  int64
	message []byte
}

// Receiver follows the Source of one node. Its functions are called one at a time, and must not block.
type Receiver struct {
	Deliver func(message []byte)
	Missed  func() // messages are lost for good

	restart atomic.Bool

	mu      sync.Mutex
	token   int64
	epoch   int64 // 0: no response yet
	next    int64
	skipped int64 // the highest number that came before its turn
	asking  bool  // the last request has no complete response yet

	// Live messages can overtake a response. They wait for it here, because a node that stops cannot repeat them.
	early      []numbered
	earlyBytes int
}

// Receive takes a live message, which it may keep. It reports true if the receiver has just fallen behind.
func (r *Receiver) Receive(number int64, message []byte) (fellBehind bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if number > r.next {
		fellBehind = !r.behind()
		r.skipped = max(r.skipped, number)
		r.keepEarly(numbered{number, message})
	}
	r.accept(number, message)
	return fellBehind
}

func (r *Receiver) accept(number int64, message []byte) {
	if number == r.next {
		r.next++
		r.Deliver(message)
	}
}

func (r *Receiver) keepEarly(m numbered) {
	size := r.earlyBytes + cap(m.message) + overhead
	if size <= maxEarly {
		r.early, r.earlyBytes = append(r.early, m), size
	}
}

// acceptEarly delivers the kept messages whose turn has come, and frees those that were delivered otherwise.
func (r *Receiver) acceptEarly() {
	early := r.early
	r.early, r.earlyBytes = nil, 0
	for _, m := range early {
		if m.number > r.next {
			r.keepEarly(m)
		}
		r.accept(m.number, m.message)
	}
}

func (r *Receiver) behind() bool { return r.asking || r.skipped > 0 && r.skipped >= r.next }

// Behind reports whether a request has to follow.
func (r *Receiver) Behind() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.behind()
}

// Restart has the next request begin a new subscription. It is for a node whose rooms were reported
// as crashed, so that their earlier events must not follow. It takes no lock.
func (r *Receiver) Restart() { r.restart.Store(true) }

// Request returns the next request. One has to follow each new connection.
func (r *Receiver) Request(self string) Request {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.restart.Swap(false) || r.token == 0 {
		r.token, r.epoch, r.next, r.skipped = 1+cmp.Or(r.token, rand.Int64N(1<<53)), 0, 0, 0
		r.early, r.earlyBytes = nil, 0
	}
	r.asking = true
	return Request{Node: self, Token: r.token, From: r.next}
}

// Apply takes the response to a request.
func (r *Receiver) Apply(request Request, response Response) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if request.Token != r.token {
		return
	}
	if response.Epoch != r.epoch {
		r.epoch, r.next = response.Epoch, response.First
	}
	if response.First > r.next {
		r.next = response.First
		r.Missed()
	}
	for i, message := range response.Messages {
		r.accept(response.First+int64(i), message)
	}
	r.acceptEarly()
	r.asking = response.More
}
