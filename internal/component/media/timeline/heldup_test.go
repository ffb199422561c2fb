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

// After an outage, one packet is retransmitted at once, and some later ones after a further pause.
func TestLoneRetransmissionDoesNotDelayATrack(t *testing.T) {
	const begin = int64(time.Minute)
	track := NewSource(Live).NewTrack(true, 1000)
	track.Absorb(2 * time.Second)
	lateness := func(sent, arrival int64) time.Duration {
		track.Observe(Packet{Timestamp: uint32(sent), Arrival: begin + arrival*1e6})
		return time.Duration(track.Time(uint32(sent)) - begin - sent*1e6)
	}

	for sent := int64(0); sent < 10_000; sent += 20 {
		lateness(sent, sent)
	}
	for _, p := range [][2]int64{{14_000, 14_900}, {16_500, 17_400}, {17_000, 17_400}, {17_400, 17_400}, {17_420, 17_420}} {
		if late := lateness(p[0], p[1]); late != 0 {
			t.Errorf("the packet of %d ms is %v late", p[0], late)
		}
	}
}

func TestSlidesFollowALongerPath(t *testing.T) {
	const begin, period, longer = int64(time.Minute), int64(2000), int64(100)
	track := NewSource(Live).NewTrack(false, 1000)

	var late time.Duration
	for sent := int64(0); sent < 20*period; sent += period {
		delay := min(sent/(10*period), 1) * longer
		track.Observe(Packet{Timestamp: uint32(sent), Arrival: begin + (sent+delay)*1e6})
		late = time.Duration(track.Time(uint32(sent)) - begin - (sent+delay)*1e6)
	}
	if late.Abs() > deadBand {
		t.Errorf("the last frame is %v from its arrival", late)
	}
}
