package span

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestClientCrossesToTheMediaNode(t *testing.T) {
	for _, c := range []struct {
		client room.Client
		fields string
	}{
		{room.Client{ID: "c"}, `"ClientID":"c"}`}, // as earlier releases send it
		{room.Client{Dialect: "test", ID: "c", Agent: true}, `"ClientID":"c","Dialect":"test","Agent":true}`},
	} {
		text, err := json.Marshal(newJoining("r", "peer", c.client))
		if err != nil || !strings.HasSuffix(string(text), c.fields) {
			t.Fatalf("sent %s (%v), want it to end with %s", text, err, c.fields)
		}
		var received joining
		err = json.Unmarshal(text, &received)
		if err != nil {
			t.Fatal(err)
		}
		for _, sink := range []room.PeerSink{&remoteSocket{client: received.client()}, absentSocket{received.client()}} {
			wrapped := wire(Options{}).media.newConnection(received, replica.Peer{}, sink)
			if got := room.ClientOf(wrapped); got != c.client {
				t.Errorf("%T: the room sees %+v, want %+v", sink, got, c.client)
			}
		}
	}
}

// The signaling node leaves while a resume waits for the peer's media node.
func TestEvacuationKeepsAResumeFromOtherMediaNodes(t *testing.T) {
	self, media := roomrecord.NodeOf("a@host", 1), roomrecord.NodeOf("b@host", 1)
	var s *Service
	s = startService(t, self, func(to string, message []byte) error {
		if strings.Contains(string(message), `"Join":`) {
			s.signaling.websockets.atSignalingNode(to, toSignalingNode{Socket: 1, Joining: true})
		}
		return nil
	})
	markReady(s)
	if _, err := s.Rooms.Create(t.Context(), room.Config{RoomID: "r"}); err != nil {
		t.Fatal(err)
	}
	peer, err := s.Rooms.AddPeer(t.Context(), "r", room.PeerConfig{Type: room.PeerWebRTC})
	if err != nil {
		t.Fatal(err)
	}
	connect(s, media.Name())
	s.exchange.Receive(media.Name(), 1, []byte(`{"Hello":true,"Beat":{}}`))
	s.mu.Lock()
	record, _ := s.replica.Peer("r", peer.ID)
	record.Presence = replica.Presence{Seat: media, Connected: true, Generation: s.replica.Stamp()}
	s.replica.Receive(media, replica.Message{Update: &replica.Update{ID: "r", Peers: []replica.Peer{record}}})
	s.wakeWaiters()
	s.mu.Unlock()
	result := make(chan error, 1)
	go func() {
		_, refusal := s.signaling.Join(t.Context(), "r", peer.ID, absentSocket{room.Client{ID: "c"}})
		result <- refusal
	}()
	wait.For(t, "the resume is forwarded", func() bool { return len(s.signaling.websockets.forwardedRooms(nil)) > 0 })
	s.Evacuate(false)
	if err = <-result; !errors.Is(err, room.ErrDraining) {
		t.Errorf("got %v, want the client to connect again", err)
	}
}

func TestDrainingNodeKeepsAWebsocketThatFinishesItsRequests(t *testing.T) {
	s := startService(t, roomrecord.NodeOf("a@host", 1), func(string, []byte) error { return nil })
	markReady(s)
	connect(s, "b@host")
	s.exchange.Receive("b@host", 1, []byte(`{"Hello":true,"Beat":{}}`))
	locked(s.shared, func() bool { s.opts.PeerHost = "balancer"; return true })
	s.opts.Local.Drain(true)
	for _, finishes := range []bool{false, true} {
		sink := ticketSocket{ticket: admit.Ticket{Finishes: finishes}}
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // a join that is not refused would wait for the room
		_, err := s.signaling.Join(ctx, "r", "peer", sink)
		if errors.Is(err, room.ErrDraining) == finishes {
			t.Errorf("finishes %t: the join returns %v", finishes, err)
		}
		sockets := newWebsockets(s.signaling)
		sockets.forwarded[socketKey{"b@host", 1}] = &forwardedSocket{sink: sink, joined: true, resumes: true}
		if redirected := len(sockets.resumingSockets()) > 0; redirected == finishes {
			t.Errorf("finishes %t: redirected %t", finishes, redirected)
		}
	}
}
