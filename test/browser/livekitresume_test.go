//go:build e2e

package browser

import (
	"slices"
	"strconv"
	"testing"
	"time"
)

// livekit-client queues reliable packets during an attempt to resume, and sends newer ones between two attempts.
func TestLiveKitPacketsOutlastAFailedResume(t *testing.T) {
	overlap(t, light)
	l := startLiveKit(t, lkSetup{})
	peers := l.joinEach(t, "", lkChromium, lkNode)
	sender, receiver := peers[0], peers[1]
	sender.call("startCounting", nil, nil)
	receiver.until("gets a packet", func(v lkView) bool { return len(v.received("data", sender.name)) > 0 })

	sender.link.failsAfter.Store(int64(time.Second))
	sender.link.cut()
	sender.until("has resumed", func(v lkView) bool { return v.emitted("Reconnected") > 0 })

	var sent int
	sender.call("stopCounting", nil, &sent)
	got := receiver.until("gets the last packet", func(v lkView) bool {
		return slices.Contains(v.received("data", sender.name), strconv.Itoa(sent-1))
	}).received("data", sender.name)

	first, _ := strconv.Atoi(got[0]) // the receiver may have connected after the first ones
	for i, text := range got {
		if text != strconv.Itoa(first+i) {
			t.Fatalf("packet %s follows %s, and %d of %d have arrived", text, got[i-1], len(got), sent-first)
		}
	}
	sender.never("Reconnecting", "Disconnected")
}
