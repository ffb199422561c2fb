package forward

import (
	"testing"
	"time"
)

func TestOnlyALastingDelayOfReportsResetsTheClock(t *testing.T) {
	var c ClockOffset
	for _, r := range []struct {
		sent, arrival int64 // seconds
		stale         bool
	}{
		{1, 1, false},
		{2, 30, true}, {3, 30, true}, {31, 31, false}, // a pause of the node
		{5, 32, true}, {6, 33, false}, {7, 34, false}, // the client's clock goes back
	} {
		ntp, arrival := uint64(r.sent)<<32, r.arrival*int64(time.Second)
		if stale := c.mayBeStale(ntp, arrival); stale != r.stale {
			t.Errorf("%+v: got %t", r, stale)
		} else if !stale && c.local(ntp, arrival) != arrival {
			t.Errorf("%+v: the offset is %d", r, c.offset)
		}
	}
}
