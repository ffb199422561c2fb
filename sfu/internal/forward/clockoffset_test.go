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
		before := c.offset
		sent, arrival := r.sent*int64(time.Second), r.arrival*int64(time.Second)
		offset, certain := c.Observe(sent, arrival)

		want := arrival - sent
		if r.stale {
			want = before
		}
		if certain == r.stale || offset != want {
			t.Errorf("%+v: the offset is %d, certain: %t", r, offset, certain)
		}
	}
}
