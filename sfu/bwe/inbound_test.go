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

// The windows are those of calls in the quality benchmark: loss in percent, and the rate in kbit/s.
func TestInboundBesideTCP(t *testing.T) {
	for name, c := range map[string]struct {
		windows [][2]int
		limit   int
	}{
		"up-tcp":             {[][2]int{{35, 1119}, {19, 1187}, {25, 1231}, {20, 1122}, {4, 1543}}, 0},
		"up-tcp, two bursts": {[][2]int{{31, 1150}, {11, 1290}, {17, 1117}, {8, 1112}}, 0},
		"up-step":            {[][2]int{{66, 595}, {72, 598}, {55, 596}}, 416},
	} {
		var in Inbound
		for i, w := range c.windows {
			const span = 200 * millisecond
			in.judge(&window{last: delivery{arrived: span}, lost: w[0], packets: 100 - w[0], bytes: 25 * w[1]}, int64(i+1)*span)
			if overloaded := in.TakeOverloaded(); overloaded != (i == 0) || in.limit/1000 != c.limit {
				t.Errorf("%s, window %d: overloaded %v, limit %d", name, i, overloaded, in.limit)
			}
		}
	}
}
