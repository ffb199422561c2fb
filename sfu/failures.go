package sfu

import (
	"fmt"
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/packetbus"
	"github.com/fjord-media/fjord/sfu/internal/packethub"
)

// Causes that the server determines itself.
const (
	causeOther      = packethub.CauseOther
	causeUnreported = "unreported"
)

// causeCounts has a fixed set of keys, because clients choose the causes and each is a metric's label.
type causeCounts map[string]*atomic.Int64

func newCauseCounts(causes ...string) causeCounts {
	c := causeCounts{causeOther: {}}
	for _, cause := range causes {
		c[cause] = &atomic.Int64{}
	}
	return c
}

// add returns the cause under which it has counted.
func (c causeCounts) add(cause string) string {
	if c[cause] == nil {
		cause = causeOther
	}
	c[cause].Add(1)
	return cause
}

func (c causeCounts) read() map[string]int64 {
	counts := make(map[string]int64, len(c))
	for cause, n := range c {
		counts[cause] = n.Load()
	}
	return counts
}

// failures counts what clients recover from automatically, so that an operator still sees it.
type failures struct {
	rejoins, negotiations, packets causeCounts
}

func newFailures() failures {
	return failures{
		rejoins: newCauseCounts(
			"negotiation-failed", "media-failed", "network-lost", "websocket-lost", "session-lost", "token-refused", causeUnreported),
		negotiations: newCauseCounts("offer", "answer", dialect.CauseInvalidOffer, dialect.CauseTimeout),
		packets: newCauseCounts(
			string(packetbus.SlowReceiver), string(packetbus.Stalled), string(packetbus.LinkOutage), string(packetbus.Moved), string(packetbus.NodeLost), packethub.CauseOverflow),
	}
}

// countRejoin is called for every connect. Without a client's report, only tracks that the peer has
// kept from its previous session show that it joins again.
func (p *Peer) countRejoin(cause, detail string, keptTracks bool) {
	if cause == "" {
		if !keptTracks {
			return
		}
		cause = causeUnreported
	}
	cause = p.room.engine.failures.rejoins.add(cause)
	if ending, ok := p.complaints.Take(); ok {
		p.log.Info("peer joins again"+ending, "cause", cause, "detail", fmt.Sprintf("%.300s", detail))
	}
}

func (p *Peer) countFailedNegotiation(cause, detail string) {
	cause = p.room.engine.failures.negotiations.add(cause)
	if detail == "" {
		return
	}
	if ending, ok := p.complaints.Take(); ok {
		p.log.Warn("negotiation failed"+ending, "cause", cause, "detail", fmt.Sprintf("%.300s", detail))
	}
}
