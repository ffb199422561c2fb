package tunnel

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

// recorder is both a websocket and a room's session.
type recorder struct {
	mu    sync.Mutex
	calls []string
}

func (r *recorder) note(call ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.calls = append(r.calls, fmt.Sprint(call...))
}

func (r *recorder) Send(event []byte)            { r.note(string(event)) }
func (r *recorder) Receive(event []byte)         { r.note(string(event)) }
func (r *recorder) Close(code int, _ string)     { r.note(code) }
func (r *recorder) Gone(error)                   { r.note("gone") }
func (r *recorder) Client() room.Client          { return room.Client{ID: "client"} }
func (r *recorder) Answers(context.Context) bool { return true }

func (r *recorder) expect(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	if got := slices.Compact(slices.Clone(r.calls)); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// pair has the websockets on node "a" and the room "r" on node "b".
type pair struct {
	nodes           map[string]*Service
	cut             atomic.Bool
	socket, session recorder
	sink            room.PeerSink // as the room sees it
}

func newPair(t *testing.T) *pair {
	t.Helper()
	p, group := &pair{nodes: map[string]*Service{}}, run.NewGroup(t.Context(), "test", nil)
	t.Cleanup(func() { _ = group.StopAndWait(context.Background()) })
	for _, name := range []string{"a", "b"} {
		p.nodes[name] = New(Options{
			Self: name, Group: group,
			Ask: func(ctx context.Context, to string, request []byte) ([]byte, error) {
				if p.cut.Load() {
					return nil, context.DeadlineExceeded
				}
				return p.nodes[to].Handle(ctx, request)
			},
			Join: func(_ context.Context, id room.ID, _ string, sink room.PeerSink) (room.PeerSession, error) {
				if id != "r" {
					return nil, room.ErrNotFound
				}
				p.sink = sink
				sink.Send([]byte("early"))
				return &p.session, nil
			},
		})
	}
	return p
}

func (p *pair) join(t *testing.T) room.PeerSession {
	t.Helper()
	session, err := p.nodes["a"].Join(t.Context(), "b", "r", "peer", &p.socket)
	if err != nil {
		t.Fatal(err)
	}
	return session
}

func TestEventsPassInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t)
		if _, err := p.nodes["a"].Join(t.Context(), "b", "other", "peer", &p.socket); !errors.Is(err, room.ErrNotFound) {
			t.Errorf("an unknown room: %v", err)
		}
		session := p.join(t)
		time.Sleep(time.Hour)
		session.Receive([]byte("up"))
		synctest.Wait() // the two directions have no common order
		if !room.Answers(t.Context(), p.sink) || room.ClientOf(p.sink).ID != "client" || p.nodes["a"].Rooms()["r"] != 1 {
			t.Error("the room does not see the client")
		}
		p.sink.Send([]byte("down"))
		p.sink.Close(1000, "")
		p.socket.expect(t, "early", "down", "1000")
		p.session.expect(t, "up", "gone")
	})
}

func TestBothEndsNoticeTheEnd(t *testing.T) {
	for name, c := range map[string]struct {
		end    func(*pair, room.PeerSession)
		socket []string
	}{
		"the client leaves":   {func(_ *pair, s room.PeerSession) { s.Gone(nil) }, []string{"early"}},
		"a network partition": {func(p *pair, _ room.PeerSession) { p.cut.Store(true) }, []string{"early", "1012"}},
		"too much is queued":  {func(p *pair, _ room.PeerSession) { p.sink.Send(make([]byte, maxQueued+1)) }, []string{"early", "1012"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t)
				session := p.join(t)
				synctest.Wait()
				c.end(p, session)
				time.Sleep(silenceLimit + time.Second)
				p.socket.expect(t, c.socket...)
				p.session.expect(t, "gone")
				if len(p.nodes["a"].Rooms())+len(p.nodes["b"].peers) > 0 {
					t.Error("an end is left")
				}
			})
		})
	}
}

func FuzzHandle(f *testing.F) {
	f.Add([]byte(`{"ID":"1","Open":{"From":"a","Room":"r"}}`), []byte(`{"ID":"1","ToRoom":true,"Events":["e30="],"Close":{}}`))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		p := newPair(t)
		p.cut.Store(true)
		for _, request := range [][]byte{first, second} {
			if response, err := p.nodes["b"].Handle(t.Context(), request); err == nil && len(response) == 0 {
				t.Error("no response and no error")
			}
		}
	})
}
