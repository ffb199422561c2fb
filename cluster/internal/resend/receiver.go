package resend

import (
	"cmp"
	"math/rand/v2"
	"sync"
	"sync/atomic"
)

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
}

// Receive takes a live message. It reports true if the receiver has just fallen behind.
func (r *Receiver) Receive(number int64, message []byte) (fellBehind bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if number > r.next {
		fellBehind = !r.behind()
		r.skipped = max(r.skipped, number)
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
	r.asking = response.More
}
