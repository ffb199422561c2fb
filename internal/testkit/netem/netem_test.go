package netem

import (
	"syscall"
	"testing"
	"time"
)

// carry offers 1 Mbit/s of UDP for ten simulated seconds, and returns how many of the 1,000 packets
// arrived and their longest delay.
func carry(s Shape) (arrived int, longest time.Duration) {
	var l Link
	start := time.Unix(1000, 0)
	l.Set(s, 1, 1, start)
	for tick := range 11_000 {
		now := start.Add(time.Duration(tick) * time.Millisecond)
		if tick%10 == 0 && tick < 10_000 {
			packet := make([]byte, 1250)
			packet[9], packet[20], packet[21] = syscall.IPPROTO_UDP, byte(tick>>8), byte(tick)
			l.Admit(packet, now)
		}
		for data, _ := l.Next(now); data != nil; data, _ = l.Next(now) {
			arrived++
			longest = max(longest, time.Duration(tick-int(data[20])<<8-int(data[21]))*time.Millisecond)
		}
	}
	return arrived, longest
}

func TestShapes(t *testing.T) {
	for name, c := range map[string]struct {
		shape       Shape
		least, most int
		longest     time.Duration
	}{
		"delay":      {Shape{Delay: 40}, 1000, 1000, 40 * time.Millisecond},
		"jitter":     {Shape{Jitter: 60}, 1000, 1000, 60 * time.Millisecond},
		"loss":       {Shape{Loss: 20}, 760, 840, 0},
		"outages":    {Shape{Burst: 100, BurstEvery: 1000}, 870, 930, 0},
		"bottleneck": {Shape{Kbps: 500, Queue: 200}, 505, 515, 220 * time.Millisecond},
	} {
		if arrived, longest := carry(c.shape); arrived < c.least || arrived > c.most || longest != c.longest {
			t.Errorf("%s: %d packets arrived, after up to %v", name, arrived, longest)
		}
	}
}

func TestTransit(t *testing.T) {
	var l Link
	now := time.Unix(1000, 0)
	l.Set(Shape{Delay: 40, Kbps: 1000, Queue: 15}, 1, 1, now)
	const payload = 1250 - udpHeaders // 10 ms at the bottleneck
	for i, want := range []time.Duration{50 * time.Millisecond, 60 * time.Millisecond, 0} {
		if delay, ok := l.Transit(payload, now); delay != want || ok != (want > 0) {
			t.Errorf("datagram %d: %v, %t; want %v", i, delay, ok, want)
		}
	}
	l.Set(Shape{Loss: 100}, 1, 1, now)
	if _, ok := l.Transit(payload, now); ok {
		t.Error("a datagram passes a link that loses all")
	}
}

func TestVaryingRate(t *testing.T) {
	// rates sends one datagram at the start of every nth period, and returns the rates by period.
	rates := func(nth int) map[int]float64 {
		var l Link
		start, kbps := time.Unix(1000, 0), map[int]float64{}
		l.Set(Shape{Kbps: 1000, Vary: 50, VaryEvery: 100}, 1, 1, start)
		for period := 0; period < 200; period += nth {
			delay, _ := l.Transit(1250-udpHeaders, start.Add(ms(100*float64(period))))
			kbps[period] = 1250 * 8 / toMs(delay)
		}
		return kbps
	}
	all, lowest, highest := rates(1), 1000.0, 1000.0
	for _, kbps := range all {
		lowest, highest = min(lowest, kbps), max(highest, kbps)
	}
	if lowest < 500 || lowest > 550 || highest < 1450 || highest > 1500 {
		t.Errorf("the rate is between %.0f and %.0f kbit/s", lowest, highest)
	}
	for period, kbps := range rates(7) {
		if kbps != all[period] {
			t.Errorf("period %d has %.0f kbit/s with little traffic, and %.0f with more", period, kbps, all[period])
		}
	}
}
