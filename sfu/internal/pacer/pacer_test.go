package pacer

import (
	"slices"
	"testing"
	"time"
)

// drain pops on simulated time, and returns the packets and when each left.
func drain(p *Pacer[int], rate int, now int64) (packets []int, after []time.Duration) {
	for start := now; p.Len() > 0; {
		now += int64(Interval)
		for packet, ok := p.Pop(rate, now); ok; packet, ok = p.Pop(rate, now) {
			packets, after = append(packets, packet), append(after, time.Duration(now-start))
		}
	}
	return packets, after
}

func TestBurstLeavesAtTheRate(t *testing.T) {
	const rate, size, now = 2_400_000, 1200, int64(time.Hour) // one packet every 4 ms
	var p Pacer[int]
	admitted := 0
	for i := range 50 {
		if p.Admit(size, rate, now) {
			admitted++
		} else if !p.Push(i, Live, size, now) {
			t.Fatal("the queue is full")
		}
	}
	packets, after := drain(&p, rate, now)
	if admitted < 1 || admitted > 2 || !slices.IsSorted(packets) || len(packets) != 50-admitted {
		t.Errorf("%d admitted, then %v", admitted, packets)
	}
	if last := after[len(after)-1]; last < 188*time.Millisecond || last > 200*time.Millisecond {
		t.Errorf("the last packet left after %v", last)
	}
}

func TestDelayAndMemoryAreBounded(t *testing.T) {
	var p Pacer[int]
	queued := 0
	for p.Push(queued, Live, 1200, 1) {
		queued++
	}
	if _, after := drain(&p, 10_000, 1); queued != maxPackets || after[len(after)-1] > time.Duration(maxDelay)+Interval {
		t.Errorf("%d packets, the last after %v", queued, after[len(after)-1])
	}
}

func TestRemoveKeepsTheOrder(t *testing.T) {
	var p Pacer[int]
	for i := range 26 { // wraps around the ring
		if p.Push(i, Live, 100, 1); i < 12 {
			p.Pop(0, 1)
		}
	}
	p.Remove(func(i int) bool { return i%2 == 0 })
	if packets, _ := drain(&p, 0, 1); !slices.Equal(packets, []int{13, 15, 17, 19, 21, 23, 25}) || p.queues[Live].bytes != 0 {
		t.Errorf("%v, %d bytes left", packets, p.queues[Live].bytes)
	}
}

func TestPacerAllocatesNothing(t *testing.T) {
	var p Pacer[int]
	if n := testing.AllocsPerRun(100, func() { p.Push(1, Live, 100, 1); p.Pop(0, 1) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestBucket(t *testing.T) {
	var b Bucket
	sent := 0
	for now := int64(time.Hour); now < int64(time.Hour+10*time.Second); now += int64(time.Millisecond) {
		for b.Refill(now, 80_000, time.Second); b.Take(1000); {
			sent += 1000
		}
	}
	if sent < 109_000 || sent > 111_000 { // ten seconds, and the full bucket
		t.Errorf("%d bytes", sent)
	}
}

func TestBulkYieldsAndNeverExceedsTheRate(t *testing.T) {
	const now = int64(time.Hour)
	var p Pacer[int]
	for i := range 200 {
		p.Push(i, Bulk, 1000, now)
	}
	p.Push(-1, Live, 1000, now)
	if backlog := p.Backlog(now + 7); backlog != 7 {
		t.Errorf("backlog %d", backlog)
	}
	packets, after := drain(&p, 800_000, now)
	if last := after[len(after)-1]; !slices.IsSorted(packets) || last < 1990*time.Millisecond || last > 2100*time.Millisecond {
		t.Errorf("%v, the last after %v", packets, last)
	}
}
