package bwe

import (
	"testing"
	"time"
)

func TestLedgerGrowsWithThePacketsThatAwaitFeedback(t *testing.T) {
	const spacing = int64(5 * time.Millisecond)
	for _, c := range []struct {
		name                      string
		inFlight, lossEvery, size int
	}{
		{name: "prompt feedback", inFlight: 40, size: firstLedgerSize},
		{name: "loss", inFlight: 40, lossEvery: 5, size: 512},
		{name: "rare loss", inFlight: 40, lossEvery: 100, size: firstLedgerSize},
		{name: "feedback after 20 s", inFlight: ledgerSize - 1, size: ledgerSize},
	} {
		var l ledger
		for i := range 70_000 {
			l.sent(uint16(i), i%1500, int64(i)*spacing)
			n, report := i-c.inFlight, l.arrived
			if c.lossEvery > 0 && n%c.lossEvery == 0 {
				report = l.missing
			}
			if got, ok := report(uint16(n)); ok != (n >= 0) || ok && got != (found{at: int64(n) * spacing, size: n % 1500}) {
				t.Fatalf("%s: packet %d is %+v, %v", c.name, n, got, ok)
			}
		}
		if got := len(*l.ring.Load()); got != c.size {
			t.Errorf("%s: %d entries, want %d", c.name, got, c.size)
		}
	}
}

func TestLedgerIsBoundedWithoutFeedback(t *testing.T) {
	var l ledger
	for i := range 3 * ledgerSize {
		l.sent(uint16(i), 1000, int64(i))
	}
	if got := len(*l.ring.Load()); got != ledgerSize {
		t.Errorf("%d entries", got)
	}
}

func TestLedgerFindsAPacketThatManyHaveOvertaken(t *testing.T) {
	var l ledger
	l.sent(0, 123, 1)
	for i := range uint16(4 * firstLedgerSize) {
		l.sent(1+i, 1000, 2+int64(i))
		l.arrived(1 + i)
	}
	if got, ok := l.arrived(0); !ok || got != (found{at: 1, size: 123}) {
		t.Errorf("%+v, %v", got, ok)
	}
}
