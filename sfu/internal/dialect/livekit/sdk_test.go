package livekit_test

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

// scriptedSDK repeats the signaling of an SDK with one connection, without media.
type scriptedSDK struct {
	t      *testing.T
	peer   *sfu.Peer
	frames chan []byte
	sent   uint64
}

// joinScripted has an offer in its join request, and returns after the join response.
func joinScripted(t *testing.T, room *sfu.Room, id string, sdk lkpb.ClientInfo_SDK) *scriptedSDK {
	peer, err := room.AddPeer(sfu.PeerOptions{ID: id, Dialect: lk.Dialect})
	c := &scriptedSDK{t: t, peer: peer, frames: make(chan []byte, 100)}
	c.check(err)
	pc := sfupeer.NewConnection(t)
	_, err = pc.CreateDataChannel("_reliable", nil)
	c.check(err)
	offer, err := pc.CreateOffer(nil)
	c.check(err)
	request, err := proto.Marshal(&lkpb.JoinRequest{ClientInfo: &lkpb.ClientInfo{Sdk: sdk}, PublisherOffer: &lkpb.SessionDescription{Type: "offer", Sdp: offer.SDP}})
	c.check(err)
	peer.Attach(func(frame []byte) { c.frames <- frame })
	c.check(peer.Receive(lk.EncodeHello(lk.Hello{
		Profile: lk.Profile{SID: lk.NewParticipantSID(id)}, Permission: &lkpb.ParticipantPermission{CanSubscribe: true}, Request: request, OneConnection: true,
	})))
	if first := c.next(); first.GetJoin() == nil {
		t.Fatalf("the first response is %v", first)
	}
	return c
}

func (c *scriptedSDK) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *scriptedSDK) say(r *lkpb.SignalRequest) {
	request, err := proto.Marshal(r)
	c.check(err)
	c.sent++
	c.check(c.peer.Receive(lk.EncodeRequest(c.sent, request)))
}

func (c *scriptedSDK) next() *lkpb.SignalResponse {
	out, err := lk.DecodeOutbound(wait.Receive(c.t, "a response", c.frames))
	c.check(err)
	r := &lkpb.SignalResponse{}
	c.check(proto.Unmarshal(out.Response, r))
	return r
}

// answers counts those that precede the response to a ping.
func (c *scriptedSDK) answers() (n int) {
	c.say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Ping{Ping: 1}})
	for r := c.next(); r.GetPong() == 0; r = c.next() {
		if r.GetAnswer() != nil {
			n++
		}
	}
	return n
}

func TestTheGoSDKIsAnsweredOnceItHasAppliedItsOffer(t *testing.T) {
	t.Parallel()
	room := sfupeer.NewLab(t).Room(sfu.RoomOptions{})
	if n := joinScripted(t, room, "browser", lkpb.ClientInfo_JS).answers(); n != 1 {
		t.Errorf("another SDK has %d answers right after its join", n)
	}

	c := joinScripted(t, room, "trickles", lkpb.ClientInfo_GO)
	for range 2 {
		c.say(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Trickle{Trickle: &lkpb.TrickleRequest{}}})
	}
	if n := c.answers(); n != 1 {
		t.Errorf("%d answers after two candidates", n)
	}

	start := time.Now()
	c = joinScripted(t, room, "silent", lkpb.ClientInfo_GO)
	wait.For(t, "the answer without a candidate", func() bool { return c.answers() == 1 })
	if took := time.Since(start); took < 250*time.Millisecond { // a busy machine only makes it longer
		t.Errorf("the answer came after %v, without a candidate", took)
	}
}
