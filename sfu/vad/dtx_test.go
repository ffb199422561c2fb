package vad

import "testing"

func TestPacketCountsOmittedFramesAsSilence(t *testing.T) {
	var d Detector
	var sequence uint16
	var timestamp uint32
	send := func(level uint8, frames uint32) {
		sequence, timestamp = sequence+1, timestamp+frames*960
		d.Packet(level, sequence, timestamp)
	}
	for range 5 {
		send(127, 20)
	}
	for range 4 {
		send(10, 1)
	}
	if !d.Speech() {
		t.Error("the first word after DTX is not speech")
	}
	if send(127, 20); d.Speech() {
		t.Error("speech outlasts a pause of DTX")
	}
}
