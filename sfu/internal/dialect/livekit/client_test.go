package livekit

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/internal/testpeer"
)

const me = "self"

// client scripts an SDK with two connections, on a simulated clock.
type client struct {
	*testpeer.Peer
	t      testing.TB
	socket dialect.Dialect
	hello  lk.Hello
	info   *lkpb.ClientInfo
	got    []*lkpb.SignalResponse
	sent   uint64
}

func newClient(t testing.TB, may *lkpb.ParticipantPermission) *client {
	c := &client{Peer: testpeer.New(t), t: t, hello: lk.Hello{Profile: lk.Profile{SID: lk.NewParticipantSID(me)}, Permission: may}}
	c.socket, _ = New(c.Peer)
	c.connect(false)
	c.room(dialect.PermissionsChanged{Permissions: lk.Permissions(may)})
	c.answer("first")
	c.got = nil
	return c
}

func everything() *lkpb.ParticipantPermission {
	return &lkpb.ParticipantPermission{CanPublish: true, CanSubscribe: true, CanPublishData: true, CanUpdateMetadata: true}
}

func (c *client) connect(resume bool) {
	c.socket.Attach(func(frame []byte) {
		out, _ := lk.DecodeOutbound(frame)
		if r := new(lkpb.SignalResponse); out.Response != nil && proto.Unmarshal(out.Response, r) == nil {
			c.got = append(c.got, r)
		}
	})
	c.hello.Request, _ = proto.Marshal(&lkpb.JoinRequest{Reconnect: resume, ClientInfo: c.info})
	c.sent = 0
	c.frame(lk.EncodeHello(c.hello))
}

func (c *client) frame(frame []byte) {
	handle, _ := c.socket.Receive(frame)
	handle()
	c.Run()
}

func (c *client) room(u dialect.Update) {
	c.Session.Client.Room(u)
	c.Run()
}

func request(t testing.TB, format string, args ...any) []byte {
	var r lkpb.SignalRequest
	if err := prototext.Unmarshal(fmt.Appendf(nil, format, args...), &r); err != nil {
		t.Fatal(err)
	}
	encoded, _ := proto.Marshal(&r)
	return encoded
}

// say takes the text format of a request.
func (c *client) say(format string, args ...any) {
	c.sent++
	c.frame(lk.EncodeRequest(c.sent, request(c.t, format, args...)))
}

func (c *client) offer(ufrag string, lines ...string) {
	c.say("offer {sdp: %q}", testpeer.Offer(ufrag, lines...))
}

func (c *client) answer(ufrag string) {
	c.say("answer {sdp: %q}", testpeer.Offer(ufrag, "inactive opus", "recvonly opus"))
}

// gets returns the responses since the last call, which must be of these kinds.
func (c *client) gets(kinds string) []*lkpb.SignalResponse {
	c.t.Helper()
	got, names := c.got, []string{}
	for _, r := range got {
		m := r.ProtoReflect()
		names = append(names, string(m.WhichOneof(m.Descriptor().Oneofs().Get(0)).Name()))
	}
	if c.got = nil; strings.Join(names, " ") != kinds {
		c.t.Fatalf("got %v, want %s", names, kinds)
	}
	return got
}

func other(id, sid string) dialect.EndpointInfo {
	identity := dialect.Identity{Subject: id, Attributes: `{"` + lk.KindAttribute + `":"standard"}`}
	return dialect.EndpointInfo{ID: id, Type: "webrtc", Identity: identity, Metadata: lk.Profile{SID: sid}.Encode()}
}

func (c *client) otherPublishes(tracks ...*forward.Track) {
	owner := tracks[0].Owner()
	c.room(dialect.Publications{Endpoints: map[string][]*forward.Track{owner: tracks}})
	c.Session.Subscriptions().Apply(subscription.Published{Endpoint: owner, Tracks: tracks[len(tracks)-1:]})
	c.Run()
}
