package timeline

import (
	"testing"
	"time"
)

// A stall has held up the first frames of a slow video, and has lost the newest of them.
func TestFrameAfterAStallPlacesANewTrack(t *testing.T) {
	const began, period = int64(time.Minute), int64(time.Second / 2)
	track := NewSource(Recorded).NewTrack(false, 90_000)
	observe := func(frame, arrival int64) bool {
		return track.Observe(Packet{Timestamp: uint32(frame * 45_000), Arrival: arrival, Sampled: began + frame*period, Reported: true})
	}

	for frame := range int64(4) {
		if observe(frame, began+4*period) {
			t.Fatalf("frame %d has settled", frame)
		}
	}

	if !observe(5, began+5*period) {
		t.Error("a punctual frame has not settled")
	}
	if late := time.Duration(track.Time(0) - began); late != 0 {
		t.Errorf("the first frame is %s late", late)
	}
}
