package livekit

import (
	"fmt"
	"testing"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// A full reconnect starts from the newest token, so one that lagged would undo changes.
func TestEachChangeGetsARefreshToken(t *testing.T) {
	c, newest := newClient(t, everything()), ""
	c.socket.Attach(func(frame []byte) {
		if out, _ := lk.DecodeOutbound(frame); out.Profile != nil {
			newest = out.Profile.Name
		}
	})
	c.frame(lk.EncodeHello(lk.Hello{Profile: c.hello.Profile, Permission: everything(), Continues: true}))
	for n := range 50 {
		if c.say("update_metadata {name: %q}", fmt.Sprint(n)); newest != fmt.Sprint(n) {
			t.Fatalf("after change %d, the token has %q", n, newest)
		}
	}
}

type idleSink struct{}

func (idleSink) Forward(int, []*rtp.Packet) {}
func (idleSink) Ended()                     {}

func TestALateSubscriberIsReported(t *testing.T) {
	c := newClient(t, everything())
	sid := c.publishes()
	if c.Session.Pass(3 * subscriberCheck); c.call().publications.watching {
		t.Error("the session polls for a subscriber")
	}
	c.gets("")
	c.call().publications.publisher().Track(sid).Subscribe(idleSink{})
	c.Run()
	c.Session.Pass(subscriberCheck)
	if got := last(c, (*lkpb.SignalResponse).GetTrackSubscribed); got.GetTrackSid() != sid {
		t.Errorf("got %v", got)
	}
}
