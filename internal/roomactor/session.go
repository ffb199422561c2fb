package roomactor

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// maxUnhandled is how many media events of a peer may wait for its actor before
// Receive waits: a client that floods slows down itself only.
const maxUnhandled = 64

// slotBytes is how much of an event one slot is for: 2 MB may wait in all.
const slotBytes = 32 << 10

// slotsOf is how many an event takes.
func slotsOf(mediaEvent []byte) int { return min(maxUnhandled, 1+len(mediaEvent)/slotBytes) }

// session is one joined socket of a peer; it implements PeerSession.
type session struct {
	member   *member
	sink     room.PeerSink
	client   room.Client
	slots    chan struct{} // semaphore: slots taken by queued events
	over     chan struct{} // closed when nobody handles events any more
	endOnce  sync.Once
	goneOnce sync.Once

	watching     context.Context // ends with the session or its websocket
	stopWatching context.CancelFunc

	receiving sync.Mutex
	stay      *stay
	announced bool        // see Migrating; of the peer's actor
	lost      atomic.Bool // the websocket is gone, and the media wait for the client to resume
}

// mediaEventReceived is a media event of the client.
type mediaEventReceived struct {
	session *session
	event   []byte
}

// socketClosed says that the socket has ended.
type socketClosed struct {
	session *session
	reason  room.Disconnect
	final   bool // see ErrNotResumed
}

func newSession(m *member, sink room.PeerSink) *session {
	s := &session{member: m, sink: sink, client: room.ClientOf(sink), slots: make(chan struct{}, maxUnhandled), over: make(chan struct{})}
	s.watching, s.stopWatching = context.WithCancel(context.Background())
	return s
}

// Receive implements room.PeerSession.
func (s *session) Receive(mediaEvent []byte) {
	s.stay.liveness.note(time.Now())
	s.receiving.Lock() // one at a time: two that hold part of their slots would deadlock
	defer s.receiving.Unlock()
	for range slotsOf(mediaEvent) {
		select {
		case s.slots <- struct{}{}:
		case <-s.over:
			return
		}
	}
	if s.member.room.local.system.Send(s.member.pid, mediaEventReceived{s, mediaEvent}) != nil {
		s.handled(mediaEvent)
	}
}

// AwaitHandled returns when a session's media have got all events that Receive has taken.
func AwaitHandled(joined room.PeerSession) {
	s, ok := joined.(*session)
	if !ok {
		return
	}
	s.receiving.Lock()
	defer s.receiving.Unlock()
	for range maxUnhandled {
		select {
		case s.slots <- struct{}{}:
			defer func() { <-s.slots }()
		case <-s.over:
			return
		}
	}
}

// handled frees the slots of an event.
func (s *session) handled(mediaEvent []byte) {
	for range slotsOf(mediaEvent) {
		<-s.slots
	}
}

// Gone implements room.PeerSession.
func (s *session) Gone(reason error) {
	s.stopWatching()
	s.goneOnce.Do(func() {
		_ = s.member.room.local.system.Send(s.member.pid, socketClosed{s, s.reason(room.DisconnectOf(reason)), errors.Is(reason, room.ErrNotResumed)}) // no actor: nothing is left to end
	})
}

// reason is why the session ends: what its sink says, or else what the room has observed.
func (s *session) reason(observed room.Disconnect) room.Disconnect {
	if i, ok := s.sink.(room.Interrupted); ok {
		return cmp.Or(i.Interruption(), observed)
	}
	return observed
}

// yieldsTo reports whether the socket makes room for another one: that is of the same client, or
// its own client is gone.
func (s *session) yieldsTo(ctx context.Context, next room.PeerSink) bool {
	id := room.ClientOf(next).ID
	return s.lost.Load() || id != "" && id == s.client.ID || !room.Answers(ctx, s.sink)
}

// close ends the session and closes its websocket, if that is still there.
func (s *session) close(code int, reason string) {
	// Fishjam's clients expect one reason for a deleted room and for a stopped node. Others can join elsewhere.
	if reason == reasonStopped && s.client.NeededDialect() != "" && s.member.room.local.stopped.Load() {
		code, reason = closeRestart, reasonRestart
	}
	if s.end(); !s.lost.Load() {
		s.sink.Close(code, reason)
	}
}

func (s *session) end() {
	s.stopWatching()
	s.endOnce.Do(func() { close(s.over) })
}
