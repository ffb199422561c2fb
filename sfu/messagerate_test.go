package sfu

import (
	"testing"
	"time"
)

func TestMessageRates(t *testing.T) {
	var rates messageRates
	now := time.Unix(1e9, 0)
	passed := func(peer string) (n int) {
		for rates.take(sender{"r", peer}, leastMessageCost, now) {
			n++
		}
		return n
	}
	if a, b := passed("a"), passed("b"); a != 1024 || b != 1024 {
		t.Errorf("bursts of %d and %d, want 1024", a, b)
	}
	if now = now.Add(time.Second); passed("a") != 64 {
		t.Error("want 64 messages a second")
	}
	if now = now.Add(time.Minute); passed("c") != 1024 || len(rates.senders) != 1 {
		t.Errorf("%d senders are remembered, want the last one", len(rates.senders))
	}
}
