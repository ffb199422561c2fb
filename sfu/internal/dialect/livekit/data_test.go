package livekit

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// replayingClient stands for livekit-client.
func replayingClient(t *testing.T) *client {
	c := newClient(t, everything())
	c.Session.Client.(*call).features.Replays = true
	return c
}

// passesOn sends reliable packets, and checks which of them the server forwards.
func (c *client) passesOn(sent []uint32, want ...uint32) {
	c.t.Helper()
	d := &c.Session.Client.(*call).data
	got := slices.DeleteFunc(slices.Clone(sent), func(number uint32) bool { return !d.isNext(number) })
	c.Run()

	if !slices.Equal(got, want) {
		c.t.Errorf("of %v, it forwards %v, want %v", sent, got, want)
	}
}

func (c *client) endsWithin(d time.Duration) bool {
	c.Session.Pass(d)
	c.Run()
	return c.Session.Ended
}

func TestPacketsQueuedInAFailedResumeArrive(t *testing.T) {
	for _, away := range []time.Duration{time.Second, replayLimit - time.Second, replayLimit + time.Second} {
		c := replayingClient(t)
		c.passesOn([]uint32{1}, 1)
		c.socket.Attach(nil)
		c.passesOn([]uint32{2, 5, 6}, 2) // 3 and 4 are queued
		if c.endsWithin(away) {
			t.Fatalf("the session has ended after %v without a websocket", away)
		}

		c.connect(true)
		if last := c.got[0].GetReconnect().GetLastMessageSeq(); last != 2 {
			t.Errorf("the resume acknowledges packet %d", last)
		}
		if c.endsWithin(replayLimit - time.Second) {
			t.Fatalf("after %v without a websocket, the client has had no time to replay", away)
		}
		c.passesOn([]uint32{3, 4, 5, 6}, 3, 4, 5, 6)
	}
}

func TestLossInAFailedResumeEndsTheSession(t *testing.T) {
	c := replayingClient(t)
	c.socket.Attach(nil)
	c.passesOn([]uint32{2}, 2)
	if !c.endsWithin(time.Second) {
		t.Error("the first packet is lost silently")
	}

	c = replayingClient(t)
	c.passesOn([]uint32{1}, 1)
	c.socket.Attach(nil)
	c.passesOn([]uint32{3})
	c.connect(true)
	if !c.endsWithin(replayLimit) {
		t.Error("a replay that never comes is a silent loss")
	}
}

func TestOtherSDKsNeedNoWebsocketToSkipANumber(t *testing.T) {
	c := newClient(t, everything())
	c.socket.Attach(nil)
	c.passesOn([]uint32{2, 4}, 2, 4)
}

// Dart's decoder reports a field as present if it is on the wire, whatever its value.
func TestResumeEncodesALastMessageSeqOfZero(t *testing.T) {
	c := newClient(t, everything())
	var responses [][]byte
	c.socket.Attach(func(frame []byte) {
		out, _ := lk.DecodeOutbound(frame)
		responses = append(responses, out.Response)
	})
	c.hello.Request, _ = proto.Marshal(&lkpb.JoinRequest{Reconnect: true})
	c.frame(lk.EncodeHello(c.hello))

	const tag = 4 << 3 // of last_message_seq, which is the last field
	if !bytes.HasSuffix(responses[0], []byte{tag, 0}) {
		t.Errorf("the response is %x", responses[0])
	}
}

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
