package sockets

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/wire/closereason"
)

// clock says when a socket pings and when it ends.
type clock struct {
	pingEvery time.Duration // counted from authentication
	maxSilent time.Duration // without a byte from the client
	maxWait   time.Duration // for the first message, which has the token
	maxWrite  time.Duration // for the client to take a write; 0: writeTimeout
}

// defaultClock is the original's clock, but for maxWait.
func defaultClock() clock {
	return clock{pingEvery: 30 * time.Second, maxSilent: 60 * time.Second, maxWait: 10 * time.Second}
}

// Pace of the writing.
const (
	// writePause between two writes to a peer: bursts become few large writes.
	// Those to listeners come in the rounds of a topic.
	writePause = 2 * time.Millisecond
	// closeWait is how long the client may take to answer a close frame.
	closeWait = 2 * time.Second
	// leaveWait is that when the node stops.
	leaveWait = 200 * time.Millisecond
	// maxWrite is how many bytes are written at once.
	maxWrite = 64 << 10
)

// socket is an accepted websocket: frames to the client go through its
// outbox; the goroutine of its request reads.
type socket struct {
	*outbox
	ws      *websocket.Conn
	conn    *socketConn
	clock   clock
	limit   int64         // largest message in bytes, once authenticated
	greeted func()        // ends the wait for the first message; nil: it has come
	listens atomic.Bool   // a topic says when to write
	joined  atomic.Bool   // it is the connection of a peer
	started chan struct{} // closed when pings begin
	done    chan struct{} // closed when nothing is written any more

	compresses bool
	omitsClose bool // see Binary.OmitsCloseFrame
}

func newSocket(ws *websocket.Conn, conn *socketConn, clock clock, limit int64) *socket {
	conn.limit = clock.maxWrite
	return &socket{
		outbox: newOutbox(), ws: ws, conn: conn, clock: clock, limit: limit,
		started: make(chan struct{}), done: make(chan struct{}),
	}
}

// authenticated begins the pings and lets in large messages. It is called once.
func (s *socket) authenticated() {
	s.setReadLimit(s.limit)
	close(s.started)
}

// readSlack is for the headers of frames, control frames, and what is read ahead.
const readSlack = 64 << 10

// setReadLimit bounds the bytes of a message.
func (s *socket) setReadLimit(limit int64) {
	if s.ws.SetReadLimit(limit); s.compresses {
		s.conn.maxUnread.Store(limit + readSlack)
	}
}

// read is the client's next message. The error means that the socket is over:
// the client has gone or said goodbye, the library has told it what was wrong,
// or its frames make no sense, of which the library says nothing.
func (s *socket) read(ctx context.Context) (websocket.MessageType, []byte, error) {
	kind, message, err := s.ws.Read(ctx)
	if s.greeted != nil {
		s.greeted()
		s.greeted = nil
	}
	if err != nil {
		s.close(closeProtocol, "")
	}
	b := s.conn.budget.Load()
	b.spendMessage()
	s.conn.heard.Store(int64(time.Since(s.conn.begun)))   // a slowed client's messages can wait in the buffer for long
	if wire := int(s.conn.unread.Swap(0)); s.compresses { // a few kilobytes can inflate to the largest message
		b.spendBytes(len(message) - wire)
	}
	return kind, message, err
}

// answers pings the client and reports whether anything comes from it within
// about a second. That second is several short waits: one in which this process did
// not run counts as one, not as the client's silence. Probes share a ping until the
// client sends something, so that pings do not pile up for one that is not reading.
func (s *socket) answers(ctx context.Context) bool {
	const wait, waits = 200 * time.Millisecond, 5
	read, first := s.conn.nextRead()
	if first {
		s.push([]byte(pingFrame))
	}
	for range waits {
		select {
		case <-read:
			return true
		case <-ctx.Done():
			return true
		case <-time.After(wait):
		}
	}
	return false
}

// write writes what the outbox gets until the socket ends, whoever ends it;
// after it the connection is closed.
func (s *socket) write(ctx context.Context) error {
	defer close(s.done)
	silence := time.NewTimer(s.clock.maxSilent)
	defer silence.Stop()
	w := writer{socket: s, started: s.started}
	defer w.stop()
	for {
		select {
		case <-ctx.Done():
			return w.leave(ctx)
		case <-w.started:
			w.started = nil
			w.pings = time.NewTicker(s.clock.pingEvery)
			w.tick = w.pings.C
		case <-w.tick:
			if err := s.conn.send([]byte(pingFrame)); err != nil {
				return s.finish(ctx, nil, err)
			}
		case <-silence.C:
			left := s.clock.maxSilent - s.conn.silence()
			if left <= 0 {
				s.close(closeNormal, "")
				left = s.clock.maxSilent
			}
			silence.Reset(left)
		case <-s.wake:
			if pause := writePause - time.Since(w.flushed); pause > 0 && !s.listens.Load() {
				run.Sleep(ctx, pause)
			}
			if end, err := w.flush(); end != nil || err != nil {
				return s.finish(ctx, end, err)
			}
			w.flushed = time.Now()
		}
	}
}

// finish says goodbye, unless a write has failed. ctx ends when the node stops:
// clients that do not answer, such as dead phones, must not hold that up.
func (s *socket) finish(ctx context.Context, end *closing, failed error) error {
	if errors.Is(failed, errNotRead) {
		s.closeSlow()
		_, _, end = s.take(nil)
		failed = nil
	}
	if failed != nil || s.omitsClose {
		return s.ws.CloseNow()
	}
	timer := run.Timer(closeWait, s.crash, func() { _ = s.conn.Close() })
	defer timer.Stop()
	defer run.OnDone(ctx, s.crash, func() { timer.Reset(leaveWait) })()
	return s.ws.Close(websocket.StatusCode(end.code), end.reason)
}

// crash drops the connection after a panic of its writer or one of its timers. The reader then fails, and ends the session.
func (s *socket) crash(error) { _ = s.conn.Close() }

// writer is the state of a socket's writing goroutine.
type writer struct {
	socket  *socket
	started <-chan struct{} // nil: pings run
	pings   *time.Ticker
	tick    <-chan time.Time
	flushed time.Time
	spare   []queued
}

// writeBuffers are shared, so that an idle socket holds none.
var writeBuffers = sync.Pool{New: func() any { return new([maxWrite]byte) }}

func (w *writer) stop() {
	if w.pings != nil {
		w.pings.Stop()
	}
}

// flush writes all that waits, in few writes.
func (w *writer) flush() (*closing, error) {
	select {
	case <-w.socket.wake: // for something that this flush takes
	default:
	}
	frames, feeds, end := w.socket.take(w.spare)
	err := w.send(frames)
	clear(frames)
	if w.spare = frames; cap(frames) > 1024 {
		w.spare = nil
	}
	if err != nil {
		return end, err
	}
	for _, f := range feeds {
		for b := f.take(); b != nil; b = f.take() {
			if err := w.socket.conn.send(b); err != nil {
				return end, err
			}
		}
	}
	return end, nil
}

// leave writes what waits, and that the node stops unless the socket has got its
// own end.
func (w *writer) leave(ctx context.Context) error {
	s := w.socket
	if s.joined.Load() { // its room is on another node, or would have closed it
		s.close(closeRestart, closereason.Restart)
	}
	end, err := w.flush()
	if err == nil && end != nil {
		return s.finish(ctx, end, nil)
	}
	if err == nil && !s.omitsClose {
		_, _ = s.conn.Write([]byte(goingAwayFrame)) // the client may be gone
	}
	return s.ws.CloseNow()
}

// send joins consecutive frames into writes of up to maxWrite.
func (w *writer) send(frames []queued) (err error) {
	for i, f := range frames {
		if w.socket.compresses { // only a Binary queues payloads, and it has no compression
			frames[i].data = compress(f.data)
		}
	}
	for len(frames) > 0 && err == nil {
		n, size := 1, frames[0].size()
		for ; n < len(frames) && size+frames[n].size() <= maxWrite; n++ {
			size += frames[n].size()
		}
		err, frames = w.sendJoined(frames[:n]), frames[n:]
	}
	return err
}

func (w *writer) sendJoined(frames []queued) error {
	if len(frames) == 1 && !frames[0].isPayload {
		return w.socket.conn.send(frames[0].data)
	}
	buffer, _ := writeBuffers.Get().(*[maxWrite]byte)
	defer writeBuffers.Put(buffer)
	joined := buffer[:0] // a single larger message replaces it
	for _, f := range frames {
		joined = f.appendTo(joined)
	}
	return w.socket.conn.send(joined)
}
