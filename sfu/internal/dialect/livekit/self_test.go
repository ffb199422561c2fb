package livekit

import (
	"fmt"
	"slices"
	"testing"
	"time"

	lk "github.com/fjord-media/fjord/internal/livekit"
	"github.com/fjord-media/fjord/internal/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/rtp"
)

func TestRepeatedChangesShareARefreshToken(t *testing.T) {
	c, names := newClient(t, everything()), []string(nil)
	c.socket.Attach(func(frame []byte) {
		if out, _ := lk.DecodeOutbound(frame); out.Profile != nil {
			names = append(names, out.Profile.Name)
		}
	})
	c.frame(lk.EncodeHello(lk.Hello{Profile: c.hello.Profile, Permission: everything(), Continues: true}))
	expect := func(want ...string) {
		t.Helper()
		if !slices.Equal(names, want) {
			t.Errorf("tokens for %q, want %q", names, want)
		}
		names = nil
	}
	for n := range 50 {
		c.say("update_metadata {name: %q}", fmt.Sprint(n))
	}
	expect("0", "1", "2", "3", "4")
	c.Session.Pass(time.Second)
	expect("49")
	c.say(`update_metadata {name: "own"}`)
	c.room(dialect.Packet{Control: true, Payload: lk.Command{Update: &lkpb.UpdateParticipantRequest{Name: "backend"}}.Encode()})
	expect("backend")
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
