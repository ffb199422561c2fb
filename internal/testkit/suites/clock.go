package main

import (
	"fmt"
	"time"
)

// clock estimates how long a run still takes: what the suites need on two quiet
// cores, stretched by how much longer the finished ones took.
type clock struct {
	of       int           // suites of the run
	begun    int           // suites begun
	planned  time.Duration // for the suites not finished yet
	expected time.Duration // for the finished ones
	actual   time.Duration // what those took
	current  time.Duration // planned for the suite that runs
	since    time.Time     // its start
}

func newClock(names []string, p part) *clock {
	c := &clock{of: len(names)}
	for _, name := range names {
		c.planned += suites[name].estimate(p)
	}
	return c
}

func (c *clock) begin(s suite, p part) {
	c.begun++
	c.current, c.since = s.estimate(p), time.Now()
}

// end counts only the time since begin: before that, a suite ran beside others.
func (c *clock) end() {
	c.planned -= c.current
	c.expected += c.current
	c.actual += time.Since(c.since)
	c.current = 0
}

// left is never negative: a suite that takes longer than planned counts as nearly done.
func (c *clock) left() time.Duration {
	current := c.current - time.Since(c.since)
	d := c.planned - c.current + max(current, 0)
	if c.expected > 0 {
		d = time.Duration(float64(d) * float64(c.actual) / float64(c.expected))
	}
	return max(d, 0)
}

func (c *clock) String() string {
	d := c.left().Round(10 * time.Second)
	if d < 10*time.Second {
		return "nearly done"
	}
	return fmt.Sprintf("about %s left", d)
}
