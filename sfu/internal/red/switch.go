package red

import (
	"math"
	"time"
)

const (
	lossMemory = 2 * time.Second
	lossyShare = 0.01
	// A call starts with redundancy, until the uplink has been clean for firstHold.
	firstHold = int64(4 * time.Second)
	// Loss comes in periods, and each change costs the publisher a local renegotiation.
	hold = int64(20 * time.Second)
	// queueHold covers the time that TCP takes to refill a queue.
	queueHold = int64(5 * time.Second)
)

// Switch decides whether a publisher should send RED. The zero value is ready, and on.
type Switch struct {
	off       bool
	lost, all float64
	at, until int64
}

// ExpectLoss turns RED on with the next Update, because a queue on the uplink may overflow.
func (s *Switch) ExpectLoss(now int64) { s.until = max(s.until, now+queueHold) }

// Update takes the packets that were lost and received since the last call, and the monotonic
// time in nanoseconds.
func (s *Switch) Update(lost, received int, now int64) (on, changed bool) {
	if s.at == 0 {
		if received == 0 {
			return true, false
		}
		s.at, s.until = now, now+firstHold
	}
	keep := math.Exp(-float64(now-s.at) / float64(lossMemory))
	s.lost, s.all, s.at = s.lost*keep+float64(lost), s.all*keep+float64(lost+received), now
	if lost > 0 && s.lost > 1.5 && s.lost >= lossyShare*s.all {
		s.until = now + hold
	}
	was := s.off
	s.off = now > s.until
	return !s.off, s.off != was
}
