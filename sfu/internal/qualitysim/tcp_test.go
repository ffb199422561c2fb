package qualitysim

import (
	"math"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/netem"
)

const (
	segmentSize = 1500
	cubicBeta   = 0.7
	cubicC      = 0.4
)

// cubic is an endless TCP transfer (RFC 9438) through a link. Its ACKs are never lost or queued.
type cubic struct {
	link     *netem.Link
	ackDelay time.Duration

	window    float64 // segments
	largest   float64 // the window before the last reduction; 0 in slow start
	friendly  float64 // the window of Reno
	reducedAt time.Time
	flight    []segment
}

type segment struct {
	sent, acked time.Time
	lost        bool
}

func (c *cubic) step(now time.Time) {
	for ; len(c.flight) > 0 && !c.flight[0].acked.After(now); c.flight = c.flight[1:] {
		switch s := c.flight[0]; {
		case s.sent.Before(c.reducedAt):
		case s.lost:
			c.largest, c.window, c.reducedAt = c.window, max(cubicBeta*c.window, 2), now
			c.friendly = c.window
		case c.largest == 0:
			c.window++
		default:
			c.avoidCongestion(now)
		}
	}
	for len(c.flight) < int(c.window) {
		delay, ok := c.link.Transit(segmentSize-udpHeaders, now)
		acked := now.Add(delay + c.ackDelay)
		if !ok && len(c.flight) > 0 { // the ACKs of later segments show the loss
			acked = c.flight[len(c.flight)-1].acked.Add(5 * time.Millisecond)
		}
		c.flight = append(c.flight, segment{now, acked, !ok})
	}
}

func (c *cubic) avoidCongestion(now time.Time) {
	plateau := math.Cbrt(c.largest * (1 - cubicBeta) / cubicC)
	target := c.largest + cubicC*math.Pow(now.Sub(c.reducedAt).Seconds()-plateau, 3)
	c.friendly += 3 * (1 - cubicBeta) / (1 + cubicBeta) / c.window
	c.window = max(c.window+min(max(target-c.window, 0)/c.window, 0.5), c.friendly)
}
