package webhook

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Backlog is what waits for one receiver.
type Backlog struct {
	Origin    string // scheme, host and port; the rest of a URL may be secret
	Waiting   int
	SetAside  int // of those, the ones that the receiver refuses while it accepts others
	Oldest    time.Duration
	LastError string // empty if no attempt has failed since the backlog began
	FailedAt  time.Time
}

// Backlogs lists the receivers for which events wait, by origin.
func (w *Sender) Backlogs() []Backlog {
	w.dispatcher.mu.Lock()
	defer w.dispatcher.mu.Unlock()
	byOrigin := map[string]Backlog{}
	for _, to := range w.dispatcher.queues.urls {
		b := byOrigin[to.host.origin]
		b.add(to)
		if b.Waiting > 0 {
			byOrigin[b.Origin] = b
		}
	}
	return slices.SortedFunc(maps.Values(byOrigin), func(a, b Backlog) int { return cmp.Compare(a.Origin, b.Origin) })
}

func (b *Backlog) add(to *urlQueue) {
	b.Origin = to.host.origin
	if to.failedAt.After(b.FailedAt) {
		b.LastError, b.FailedAt = to.lastError.Error(), to.failedAt
	}
	for _, q := range to.rooms {
		b.Waiting += len(q.events) + len(q.held) + len(q.aside)
		b.SetAside += len(q.aside)
		if len(q.events) > 0 {
			b.Oldest = max(b.Oldest, age(q.events[0]))
		}
		for _, list := range [...]failures{q.held, q.aside} {
			if len(list) > 0 {
				b.Oldest = max(b.Oldest, age(list[0].Stamp))
			}
		}
	}
}

// Waiting is how many deliveries wait, and how long the oldest has.
func (w *Sender) Waiting() (n int, oldest time.Duration) {
	for _, b := range w.Backlogs() {
		n += b.Waiting
		oldest = max(oldest, b.Oldest)
	}
	return n, oldest
}

func (w *Sender) setAside() (n float64) {
	for _, b := range w.Backlogs() {
		n += float64(b.SetAside)
	}
	return n
}

// Retry ends the backoff of a Backlog's Origin, or with "" of all receivers.
func (w *Sender) Retry(origin string) { w.dispatcher.retryNow(origin) }
