package livekit

import (
	"testing"
	"time"
)

func TestSlowReceiverMayHoldAReplayBack(t *testing.T) {
	c, now := newClient(t, everything()), time.Now()
	d := &c.Session.Client.(*call).data
	d.sequence.restore(sequenceState{Last: 1, ResumedAt: now})
	d.sequence.waited(now.Add(-time.Second), now.Add(2*replayLimit))
	if v := d.sequence.take(5, now.Add(2*replayLimit+time.Second)); v != early {
		t.Errorf("a packet that has waited unread gets the verdict %d", v)
	}
	d.awaitReplay()
	for _, progress := range []func(){func() { d.forwarding.Store(true) }, func() { d.forwarding.Store(false); d.isNext(2) }} {
		progress()
		c.Session.Pass(replayLimit)
		if c.Run(); c.Session.Ended {
			t.Fatal("the session has ended")
		}
	}
	c.Session.Pass(replayLimit)
	if c.Run(); !c.Session.Ended {
		t.Error("a replay that has stopped is a silent loss")
	}
}
