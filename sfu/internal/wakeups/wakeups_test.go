package wakeups

import (
	"testing"
	"testing/synctest"
	"time"
)

// longestDelay wakes all sessions of a room so many times a second, for ten seconds.
func longestDelay(p *Pace, sessions, perSecond int, longest time.Duration) (delay time.Duration) {
	for range 10 * perSecond {
		for range sessions {
			delay = max(delay, p.Wake(1, longest))
		}
		time.Sleep(time.Second / time.Duration(perSecond))
	}
	return delay
}

// The figures are those of docs/reference/limits.md.
func TestOnlyABusyRoomWaits(t *testing.T) {
	for _, test := range []struct {
		sessions, perSecond int
		longest, want       time.Duration
	}{
		{150, 60, NoticeWait(150), 0},
		{150, 60, PacketWait, 0},
		{2000, 4, NoticeWait(2000), 0},
		{150, 100, NoticeWait(150), 100 * time.Millisecond},
		{150, 100, PacketWait, 20 * time.Millisecond},
		{1000, 20, NoticeWait(1000), 100 * time.Millisecond},
		{3000, 5, NoticeWait(3000), 300 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			var p Pace
			if got := longestDelay(&p, test.sessions, test.perSecond, test.longest); got != test.want {
				t.Errorf("%+v: waits %v", test, got)
			}
			time.Sleep(test.longest + time.Millisecond)
			if got := p.Wake(1, test.longest); got != 0 {
				t.Errorf("%+v: waits %v after the burst", test, got)
			}
		})
	}
}
