package roomactor

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// phone is a socket that can tell whether its client answers.
type phone struct {
	fakeSocket
	away  atomic.Bool
	asked atomic.Int64
	id    string
}

func (s *phone) Client() room.Client { return room.Client{ID: s.id} }

func (s *phone) Answers(context.Context) bool {
	s.asked.Add(1)
	return !s.away.Load()
}

// A client comes back while its old socket looks alive: it keeps its place if
// that one does not answer, and is refused if it does.
func TestSocketThatDoesNotAnswerIsReplaced(t *testing.T) {
	onSimulatedTime(t, testSocketThatDoesNotAnswerIsReplaced) // no periodic probe adds to the count
}

func testSocketThatDoesNotAnswerIsReplaced(t *testing.T) {
	p := startPeople(t, room.Config{})
	a := p.add()
	old, next := &phone{}, &phone{}
	join := func(s *phone) (room.PeerSession, error) { return p.Join(timeout(t), p.room, a, s) }
	first, err := join(old)
	if err != nil {
		t.Fatal(err)
	}
	say(first, "track x")
	p.expect([]string{a}, "PeerAdded{a}", "PeerConnected{a}", "TrackAdded{{a } {x audio <nil>}}")
	if _, err := join(next); !errors.Is(err, room.ErrPeerConnected) || old.asked.Load() != 1 {
		t.Fatalf("%v, asked %d times", err, old.asked.Load())
	}

	old.away.Store(true)
	second, err := join(next)
	if err != nil {
		t.Fatal(err)
	}
	p.closed(&old.fakeSocket, closeNormal, "peer already connected")
	first.Gone(nil)
	say(first, "track late")
	say(second, "track y", "echo here")
	wait.For(t, "echo", func() bool { return len(next.received()) == 1 })
	p.expect([]string{a}, "PeerAdded{a}", "PeerConnected{a}", "TrackAdded{{a } {x audio <nil>}}",
		"TrackRemoved{{a } {x audio <nil>}}", "TrackAdded{{a } {y audio <nil>}}")
	if r, _ := p.Get(timeout(t), p.room); r.Peers[0].Status != room.Connected || p.media.room(p.room).count() != 1 {
		t.Errorf("%+v", r.Peers)
	}
	if !strings.Contains(p.log(), "its old one does not answer") {
		t.Error("not in the log")
	}

	// Whoever asks about the old one when it is replaced already is refused.
	if _, err := join(&phone{}); !errors.Is(err, room.ErrPeerConnected) || next.asked.Load() != 1 {
		t.Errorf("%v, asked %d times", err, next.asked.Load())
	}

	// Without media for the new socket the peer is disconnected.
	next.away.Store(true)
	p.media.room(p.room).full.Store(true)
	if _, err := join(&phone{}); err == nil || errors.Is(err, room.ErrPeerConnected) {
		t.Error(err)
	}
	wait.For(t, "disconnected", func() bool { r, _ := p.Get(timeout(t), p.room); return r.Peers[0].Status == room.Disconnected })
}

func TestSameClientReplacesItsSocketAtOnce(t *testing.T) {
	onSimulatedTime(t, testSameClientReplacesItsSocketAtOnce) // no periodic probe adds to the count
}

func testSameClientReplacesItsSocketAtOnce(t *testing.T) {
	p := startPeople(t, room.Config{})
	a, old := p.add(), &phone{id: "one"}
	for _, c := range []struct {
		socket *phone
		want   error
	}{{old, nil}, {&phone{id: "one"}, nil}, {&phone{id: "other"}, room.ErrPeerConnected}} {
		if _, err := p.Join(timeout(t), p.room, a, c.socket); !errors.Is(err, c.want) {
			t.Fatalf("client %s: %v, want %v", c.socket.id, err, c.want)
		}
	}
	if old.asked.Load() != 0 {
		t.Error("the client had to wait for its old socket")
	}
}
