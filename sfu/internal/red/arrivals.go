package red

import "math"

// Arrivals has the latest packets of a stream. RFC 2198 gives a redundant block only a timestamp, so
// its sequence number must be inferred from theirs. The zero value is ready.
type Arrivals struct {
	ring  [32]arrival
	count int
}

type arrival struct {
	sequence  uint16
	timestamp uint32
}

// Add notes a packet that has arrived or was recovered.
func (a *Arrivals) Add(sequence uint16, timestamp uint32) {
	a.ring[a.count%len(a.ring)] = arrival{sequence, timestamp}
	a.count++
}

// Missing returns the sequence number of the missing packet with a timestamp. It reports false if that
// packet has arrived, or if several numbers fit: a wrong one would displace the packet that owns it.
func (a *Arrivals) Missing(timestamp uint32) (sequence uint16, ok bool) {
	known := a.ring[:min(a.count, len(a.ring))]
	var before, after uint16
	since, until := math.MaxInt, math.MaxInt
	for _, p := range known {
		distance := int(int32(p.timestamp - timestamp))
		switch {
		case distance == 0:
			return 0, false
		case distance < 0 && -distance < since:
			before, since = p.sequence, -distance
		case distance > 0 && distance < until:
			after, until = p.sequence, distance
		}
	}
	steps := int(int16(after - before))
	if since == math.MaxInt || until == math.MaxInt || steps < 2 {
		return 0, false
	}
	// Each number takes at least one frame, and longer with DTX.
	frame := max(1, min(since, until, (since+until)/steps, shortestStep(known)))
	lowest, highest := max(1, steps-until/frame), min(steps-1, since/frame)
	return before + uint16(lowest), lowest == highest
}

func shortestStep(known []arrival) int {
	shortest := math.MaxInt
	for i := 1; i < len(known); i++ {
		step := int(int32(known[i].timestamp - known[i-1].timestamp))
		if known[i].sequence == known[i-1].sequence+1 && step > 0 {
			shortest = min(shortest, step)
		}
	}
	return shortest
}
