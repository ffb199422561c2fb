package packetbus

import "time"

// basePeriod is how long the least delay of a link is remembered, because clocks drift and paths change.
const basePeriod = 10 * time.Second

// clock measures how much longer than usual a message has taken, as behind a retransmission by TCP.
// The two nodes' clocks need not agree.
type clock struct {
	start    time.Time
	least    [2]time.Duration // differences between the clocks, in this period and the previous one
	periodAt time.Time
}

// read is never 0.
func (c *clock) read(now time.Time) time.Duration {
	if c.start.IsZero() {
		c.start = now.Add(-time.Millisecond)
	}
	return now.Sub(c.start).Truncate(time.Millisecond)
}

// delay takes the other node's reading.
func (c *clock) delay(sent time.Duration, now time.Time) time.Duration {
	difference := c.read(now) - sent
	if c.periodAt.IsZero() {
		c.least[0] = difference
	}
	if now.Sub(c.periodAt) >= basePeriod {
		c.least, c.periodAt = [2]time.Duration{difference, c.least[0]}, now
	}
	c.least[0] = min(c.least[0], difference)
	return difference - min(c.least[0], c.least[1])
}
