package timeline

import (
	"testing"
	"time"
)

// A node has cached the first second of a stall of 4 s, and gets the rest 0.3 s later.
func TestNewTrackCatchesUpInTwoBursts(t *testing.T) {
	const begin, period, rate = time.Minute, 100 * time.Millisecond, 1000
	for _, audio := range []bool{false, true} {
		track := NewSource(Recorded).NewTrack(audio, rate)
		var waiting []time.Duration

		for sent := time.Duration(0); sent < 8*time.Second; sent += period {
			arrival := max(sent, 4300*time.Millisecond)
			if sent < time.Second {
				arrival = 4 * time.Second
			}
			p := Packet{Timestamp: uint32(sent.Milliseconds()), Arrival: int64(begin + arrival), Sampled: int64(begin + sent), Reported: true}
			if waiting = append(waiting, sent); !track.Observe(p) {
				continue
			}

			for _, due := range waiting {
				if late := time.Duration(track.Time(uint32(due.Milliseconds()))) - begin - due; late.Abs() > deadBand {
					t.Fatalf("audio %t: the packet of %v is %v late", audio, due, late)
				}
			}
			waiting = nil
		}
		if len(waiting) > 0 {
			t.Errorf("audio %t: %d packets never get their time", audio, len(waiting))
		}
	}
}

// The burst is longer than the output waits. It is no jitter, because the output has held all of it.
func TestFirstBurstLeavesNoDelay(t *testing.T) {
	const begin, period, stall, rate = time.Minute, 20 * time.Millisecond, 6 * time.Second, 1000
	track := NewSource(Live).NewTrack(true, rate)
	track.Absorb(2 * time.Second)

	for sent := time.Duration(0); sent < stall+3*time.Second; sent += period {
		timestamp := uint32(sent.Milliseconds())
		settled := track.Observe(Packet{Timestamp: timestamp, Arrival: int64(begin + max(sent, stall))})
		if sent > stall+riseWindow && !settled {
			t.Fatalf("the packet of %v still waits", sent)
		}
		if late := time.Duration(track.Time(timestamp)) - begin - sent; settled && late.Abs() > deadBand {
			t.Fatalf("the packet of %v is %v late", sent, late)
		}
	}
}
