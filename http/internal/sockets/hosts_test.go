package sockets

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	pb "github.com/fjord-media/fjord/proto"
)

// hostsClient is an authenticated peer.
type hostsClient struct {
	t  *testing.T
	ws *websocket.Conn
}

func (c hostsClient) send(m *pb.PeerMessage) {
	c.t.Helper()
	if err := c.ws.Write(c.t.Context(), websocket.MessageBinary, encodePeer(m)); err != nil {
		c.t.Fatal(err)
	}
}

// lists returns those that have arrived since the last call, each sorted and joined.
func (c hostsClient) lists() (lists []string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), wait.Timeout)
	defer cancel()

	c.send(&pb.PeerMessage{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: &pb.PeerMessage_MediaEvent{Data: "{}"}}})
	for {
		_, data, err := c.ws.Read(ctx)
		var m pb.PeerMessage
		if err != nil || proto.Unmarshal(data, &m) != nil {
			c.t.Fatalf("%q: %v", data, err)
		}

		if m.GetMediaEvent() != nil {
			return lists
		}
		if m.GetHosts() != nil {
			lists = append(lists, strings.Join(slices.Sorted(slices.Values(m.GetHosts().GetHosts())), " "))
		}
	}
}

func (c hostsClient) expect(want ...string) {
	c.t.Helper()
	if got := c.lists(); !slices.Equal(got, want) {
		c.t.Errorf("got the lists %q, want %q", got, want)
	}
}

func TestClientsThatAskGetTheOtherHosts(t *testing.T) {
	signer, err := token.New("secret")
	if err != nil {
		t.Fatal(err)
	}
	s, url := startSockets(t, func(s *Sockets) {
		s.Tokens = signer
		s.Join = func(_ context.Context, _ room.ID, _ string, sink room.PeerSink) (room.PeerSession, error) {
			return echoSession{sink}, nil
		}
	})
	connect := func(text string, wantsHosts bool) hostsClient {
		ws, _, err := websocket.Dial(t.Context(), strings.Replace(url, "/server/", "/peer/", 1), nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ws.CloseNow() })

		c := hostsClient{t, ws}
		c.send(&pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: text, WantsHosts: wantsHosts}}})
		return c
	}
	valid := signer.Sign(token.Claims{Room: "r", Peer: "p"}, time.Now())

	early, released := connect(valid, true), connect(valid, false)
	early.expect()
	released.expect()

	s.SetHosts([]string{"192.0.2.2", "[2001:db8::3]"})
	s.SetHosts([]string{"[2001:db8::3]", "192.0.2.2"})
	early.expect("192.0.2.2 [2001:db8::3]")

	late := connect(valid, true)
	late.expect("192.0.2.2 [2001:db8::3]")
	if code, reason := closeOf(t, connect("forged", true).ws); code != closeNormal || reason != "invalid token" {
		t.Errorf("a forged token: %d %q", code, reason)
	}

	s.SetHosts(nil)
	early.expect("")
	late.expect("")

	s.SetHosts([]string{"a", "b", "c", "d", "e"})
	if got := late.lists(); len(got) != 1 || len(strings.Fields(got[0])) != maxHosts {
		t.Errorf("of five hosts: %q", got)
	}
	released.expect()

	_ = early.ws.CloseNow()
	_ = late.ws.CloseNow()
	wait.For(t, "closed sockets are forgotten", func() bool {
		s.hosts.mu.Lock()
		defer s.hosts.mu.Unlock()
		return len(s.hosts.subscribers) == 0
	})
}
