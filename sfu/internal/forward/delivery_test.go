package forward

import (
	"testing"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/internal/arrivals"
	"github.com/fjord-media/fjord/sfu/internal/bwe"
)

// The publisher sends a packet every 10 ms for 4 s, and the subscriber reports every 100 ms.
func TestHistoryKeepsWhatASubscriberMayLack(t *testing.T) {
	const packets = 400
	for _, c := range []struct {
		name        string
		lost        func(n int) bool
		lossyUplink bool
		other       Sink
		kept        int
	}{
		{name: "no loss", kept: 51},
		{name: "an outage of 800 ms", lost: func(n int) bool { return n >= 320 }, kept: 81},
		{name: "an outage of 2 s", lost: func(n int) bool { return n >= 200 }, kept: 101},
		{name: "a recent loss", lost: func(n int) bool { return n == 305 }, kept: 101},
		{name: "an old loss", lost: func(n int) bool { return n == 5 }, kept: 51},
		{name: "a lossy uplink", lossyUplink: true, kept: 101},
		{name: "another node", other: &Export{}, kept: 101},
	} {
		s := newSubscriberWithoutRTX(t)
		sinks := []Sink{s.downTrack}
		if c.other != nil {
			sinks = append(sinks, c.other)
		}
		s.track.subs.Store(&sinks)
		estimator := bwe.New(firstEstimate)
		var client arrivals.Log
		var numbers []uint16
		for n := range packets {
			s.now += 10 * ms
			numbers = append(numbers, s.deliver(0, s.packet(n, uint32(900*n), true, vp8Payload(min(n, 1), true, 10))).SequenceNumber)
			if estimator.Sent(uint16(n), 100, s.now); c.lost == nil || !c.lost(n) {
				client.Add(s.ssrc, uint16(n), s.now)
			}
			if n%10 == 9 && client.Pending() {
				feedback := decodeFeedback(t, &client)
				estimator.Feedback(feedback, s.now)
				s.down.delivery.confirm(feedback, estimator, s.now)
			}
			trimHistory(s.track, c.lossyUplink)
		}
		if got := len(s.nack(numbers...)); got != c.kept {
			t.Errorf("%s: %d packets can be retransmitted, want %d", c.name, got, c.kept)
		}
		if size := len(s.downTrack.sealed); size > 128 {
			t.Errorf("%s: the log has %d entries", c.name, size)
		}
	}
}

func decodeFeedback(t *testing.T, l *arrivals.Log) *rtcp.TransportLayerCC {
	var f rtcp.TransportLayerCC
	if err := f.Unmarshal(l.Report(new([arrivals.MaxReport]byte), 1)); err != nil {
		t.Fatal(err)
	}
	return &f
}
