package bwe

import (
	"math/rand/v2"
	"testing"
)

// uplink sends 2 Mbit/s for 100 s, so that abs-send-time wraps. From second 70 on, the link has a
// capacity and random loss. It returns the limits, one every 50 ms from then on.
func uplink(capacity int64, loss float64) (limits []int) {
	const size, start = 1000, 70_000 * millisecond
	var in Inbound
	var free int64
	random := rand.New(rand.NewPCG(1, 2))
	for i := range int64(25_000) {
		now, serialization := 4*i*millisecond, int64(0)
		if now >= start {
			serialization = size * 8 * 1e9 / capacity
		}
		if now < start || free-now < 200*millisecond && random.Float64() >= loss {
			free = max(free, now) + serialization
			in.Arrived(uint16(i), uint32(now<<sendTimeFraction/1e9)&0xffffff, size, free+1e12)
		}
		if i%12 == 0 {
			if limit := in.Limit(free + 1e12); now >= start {
				limits = append(limits, limit)
			}
		}
	}
	return limits
}

func TestInboundLimitsAnOverload(t *testing.T) {
	limits := uplink(600_000, 0)
	if limits[10] < 380_000 || limits[10] > 460_000 || limits[60] != 0 {
		t.Errorf("after 0.5 s %d bit/s, after 3 s %d", limits[10], limits[60])
	}
}

func TestInboundIgnoresRandomLoss(t *testing.T) {
	for i, limit := range uplink(10_000_000, 0.3) {
		if limit != 0 {
			t.Fatalf("limit %d at step %d", limit, i)
		}
	}
}

func TestInboundLimitsAMildOverload(t *testing.T) {
	if limit := uplink(1_400_000, 0)[20]; limit < 900_000 || limit > 1_050_000 {
		t.Errorf("after 1 s %d bit/s", limit)
	}
}

// Each case is 200 ms of packets from a full queue, at about 1 Mbit/s.
func TestInboundLimitsOnlyALinkWithoutOtherFlows(t *testing.T) {
	for name, c := range map[string]struct {
		gaps    []int64 // ms between arrivals, repeated
		lost    int     // after every second packet
		limited bool
	}{
		"a constant rate":           {[]int64{8}, 1, true},
		"a rate that varies":        {[]int64{5, 5, 5, 5, 5, 5, 12, 12, 12, 12}, 1, true},
		"jitter, with severe loss":  {[]int64{1, 1, 22}, 3, true},
		"TCP":                       {[]int64{2, 2, 2, 2, 2, 2, 44}, 1, false},
		"TCP, with severe loss":     {[]int64{2, 2, 2, 2, 2, 2, 2, 2, 2, 82}, 3, false},
		"TCP that leaves few slots": {[]int64{60}, 3, false},
	} {
		var in Inbound
		var sequence uint16
		arrive := func(at, delay int64) {
			sequence++
			in.Arrived(sequence, uint32((at-delay)<<sendTimeFraction/1000), 1000, at*millisecond)
		}
		arrive(1000, 0)
		at := int64(2000)
		for i := 0; at <= 2200; i++ {
			arrive(at, 150)
			at, sequence = at+c.gaps[i%len(c.gaps)], sequence+uint16(i%2*c.lost)
		}
		if limit, overloaded := in.Limit(at*millisecond), in.TakeOverloaded(); limit > 0 != c.limited || !overloaded {
			t.Errorf("%s: limit %d, overloaded %v", name, limit, overloaded)
		}
	}
}
