package span

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/closereason"
)

// closableSocket keeps the reason of its close.
type closableSocket struct {
	ticketSocket
	reason string
}

func (s *closableSocket) Close(_ int, reason string) { s.reason = reason }

// forwardTo adds a websocket of the peer "ana", which has just joined at a media node, and can resume.
func forwardTo(s *Service, node string, ticket admit.Ticket) *closableSocket {
	d, client := s.signaling.websockets, &closableSocket{ticket: ticket}
	d.last++

	socket := &forwardedSocket{
		at: time.Now(), all: d, room: "r", peer: "ana", sink: client, over: make(chan struct{}),
		key: socketKey{node, d.last}, joined: true, resumes: true,
	}
	d.forwarded[socket.key] = socket
	return client
}

// drainingBesideB is a node that moves its websockets, and knows the address of node b.
func drainingBesideB() *Service {
	s := wire(Options{Post: func(string, []byte) error { return nil }})
	s.moving, s.moves.redirected = true, map[string]time.Time{}
	s.members.byName["b"] = &member{node: nodeB, Address: "b:5002"}
	return s
}

func (s *closableSocket) wantReason(t *testing.T, when, want string) {
	t.Helper()
	if s.reason != want {
		t.Errorf("%s: closed with %q, want %q", when, s.reason, want)
	}
}

func TestLostNodeClosesOnlyItsWebsockets(t *testing.T) {
	s := wire(Options{})
	onB := forwardTo(s, "b", admit.Ticket{})
	onC := forwardTo(s, "c", admit.Ticket{})

	s.signaling.websockets.lose("b")
	onB.wantReason(t, "on the lost node", closereason.NodeLost)
	onC.wantReason(t, "on another node", "")
}

func TestClientThatComesBackIsRedirectedOnlyAfterAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, toB := drainingBesideB(), closereason.MovedTo("b:5002")
		first := forwardTo(s, "b", admit.Ticket{})
		s.moves.moveWebsockets()
		first.wantReason(t, "at first", toB)

		second := forwardTo(s, "b", admit.Ticket{})
		time.Sleep(redirectPeriod)
		s.moves.moveWebsockets()
		second.wantReason(t, "within the period", "")

		time.Sleep(time.Second)
		s.moves.moveWebsockets()
		second.wantReason(t, "after the period", toB)
	})
}

func TestClosedWebsocketDoesNotUseUpARedirect(t *testing.T) {
	s := drainingBesideB()
	forwardTo(s, "b", admit.Ticket{})
	s.signaling.websockets.closeForwarded(closereason.NodeLost, func(room.ID) bool { return true })
	s.moves.moveWebsockets()

	next := forwardTo(s, "b", admit.Ticket{})
	s.moves.moveWebsockets()
	next.wantReason(t, "the next websocket", closereason.MovedTo("b:5002"))
}

func TestFirstJoinIsRedirectedOnceItHasConnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := drainingBesideB()
		client := forwardTo(s, "b", admit.Ticket{Starts: true})
		s.moves.moveWebsockets()
		client.wantReason(t, "while it connects", "")

		time.Sleep(admit.ResumeTime)
		s.moves.moveWebsockets()
		client.wantReason(t, "afterwards", closereason.MovedTo("b:5002"))
	})
}
