package datachannel

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/datachannel"
	"github.com/pion/logging"
	"github.com/pion/sctp"

	"github.com/fjord-media/fjord/internal/base/run"
)

var (
	quiet = &logging.DefaultLoggerFactory{Writer: io.Discard}
	both  = []Spec{{Label: "reliable", Reliable: true}, {Label: "lossy"}}
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// until polls, on simulated time.
func until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(10 * time.Minute); !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("timeout: " + what)
		}
	}
}

// numbered is the nth message of a sequence with various sizes.
func numbered(n int) []byte {
	size := []int{4, 15000, 300, fragmentSize, 0, fragmentSize + 1, 41, MaxMessageSize}[n%8]
	return bytes.Repeat(words(uint32(n)), size/4+1)[:size]
}

// sequence counts numbered messages, which must be complete and in order.
type sequence struct{ atomic.Int64 }

func (s *sequence) take(t *testing.T, message []byte) {
	if n := int(s.Add(1) - 1); !bytes.Equal(message, numbered(n)) {
		t.Errorf("message %d has %d bytes: %.8x", n, len(message), message)
	}
}

// line is one direction of a network.
type line struct {
	mu       sync.Mutex
	random   *rand.Rand
	loss     float64
	rate     int // bytes per second
	delay    time.Duration
	stall    time.Duration // the receiver runs only at random times, up to so far apart
	limit    time.Duration // of the queue; 0: none
	wakes    time.Time
	free     time.Time
	queueing time.Duration // the longest
}

func (l *line) carry(p []byte, deliver func([]byte)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.random.Float64() < l.loss {
		return
	}
	wait := max(0, time.Until(l.free))
	if l.limit > 0 && wait > l.limit {
		return
	}
	l.queueing, l.free = max(l.queueing, wait), time.Now().Add(wait+time.Duration(len(p))*time.Second/time.Duration(l.rate))
	p = bytes.Clone(p)
	arrival := l.free.Add(l.delay)
	if l.wakes = l.wakes.Add(time.Microsecond); arrival.After(l.wakes) {
		l.wakes = arrival.Add(time.Duration(l.random.Float64() * float64(l.stall)))
	}
	time.AfterFunc(time.Until(l.wakes), func() { deliver(p) })
}

// world is Pion as a client, and the link of whichever node serves it.
type world struct {
	net.Conn
	t        *testing.T
	up, down line
	toClient chan []byte
	listener atomic.Pointer[func([]byte)]
	tasks    *run.Group
	client   *sctp.Association

	received, sent sequence // by the nodes
	lossy, dropped atomic.Int64
	gate           atomic.Pointer[chan struct{}] // blocks Receive
	failed         chan error
	arrived        func([]byte) // takes the client's messages, if they are not numbered
}

func newWorld(t *testing.T, seed uint64, loss float64, rate int) *world {
	w := &world{t: t, toClient: make(chan []byte, 4096), tasks: run.NewGroup(t.Context(), "test", nil), failed: make(chan error, 200)}
	for i, l := range []*line{&w.up, &w.down} {
		l.random, l.loss, l.rate = rand.New(rand.NewPCG(seed, uint64(i))), loss, rate
		l.delay = 30 * time.Millisecond
	}
	t.Cleanup(func() {
		check(t, w.tasks.StopAndWait(context.Background()))
		if len(w.failed) > 0 {
			t.Error(<-w.failed)
		}
	})
	return w
}

func (w *world) IsClient() bool                    { return false }
func (w *world) Listen(fn func([]byte))            { w.listener.Store(&fn) }
func (w *world) OnClose(func())                    {}
func (w *world) CountDropped(n int)                { w.dropped.Add(int64(n)) }
func (w *world) Stop(b []byte) ([]byte, error)     { return b, nil }
func (w *world) Continue(b []byte) ([]byte, error) { return b, nil }
func (w *world) Close() error                      { return nil }

func (w *world) Send(p []byte) {
	if len(p) > packetSize {
		w.t.Errorf("a packet of %d bytes", len(p))
	}
	w.down.carry(p, func(p []byte) { w.toClient <- p })
}

func (w *world) Write(p []byte) (int, error) {
	w.up.carry(p, func(p []byte) { (*w.listener.Load())(p) })
	return len(p), nil
}

func (w *world) Read(b []byte) (int, error) {
	select {
	case p := <-w.toClient:
		return copy(b, p), nil
	case <-w.t.Context().Done():
		return 0, io.EOF
	}
}

func (w *world) node(budget *Budget) *Channels {
	c := New(Config{Log: slog.New(slog.DiscardHandler), Tasks: w.tasks, Budget: budget, Failed: func(err error) { w.failed <- err }, Receive: func(label string, message []byte) {
		if gate := w.gate.Load(); gate != nil {
			<-*gate
		}
		if label == "reliable" {
			w.received.take(w.t, message)
		} else {
			w.takeLossy(message)
		}
	}})
	w.t.Cleanup(c.Close)
	return c
}

func reliably(label string, payload []byte) Message {
	return Message{Label: label, Source: "ana", Payload: payload, Reliable: true}
}

func lossyMessage(n int) []byte { return bytes.Repeat([]byte{byte(n)}, 20*int(byte(n))+1) }

func (w *world) takeLossy(message []byte) {
	if w.lossy.Add(1); !bytes.Equal(message, lossyMessage(int(message[0]))) {
		w.t.Errorf("a damaged lossy message of %d bytes", len(message))
	}
}

func (w *world) connect() *Channels {
	c := w.node(nil)
	c.start(w)
	var err error
	w.client, err = sctp.ClientWithOptions(sctp.WithNetConn(w), sctp.WithLoggerFactory(quiet), sctp.WithRTOMax(2000))
	check(w.t, err)
	return c
}

type clientChannel struct {
	*datachannel.DataChannel
	closed atomic.Bool
}

func (w *world) dial(stream uint16, label string) *clientChannel {
	config := &datachannel.Config{Label: label, LoggerFactory: quiet}
	if label == "lossy" {
		config.ChannelType = datachannel.ChannelTypePartialReliableRexmitUnordered
	}
	d, err := datachannel.Dial(w.client, stream, config)
	check(w.t, err)
	ch := &clientChannel{DataChannel: d}
	w.tasks.Go("client", func(context.Context) error {
		defer ch.closed.Store(true)
		for b := make([]byte, maxSendSize); ; {
			switch n, err := d.Read(b); {
			case err != nil:
				return nil
			case w.arrived != nil:
				w.arrived(b[:n])
			case label == "lossy":
				w.takeLossy(b[:n])
			default:
				w.sent.take(w.t, b[:n])
			}
		}
	})
	return ch
}

func (w *world) write(ch *clientChannel, message []byte) {
	_, err := ch.Write(message)
	check(w.t, err)
}

func (w *world) expect(received, sent int) {
	w.t.Helper()
	until(w.t, "all messages arrive", func() bool { return w.received.Load() == int64(received) && w.sent.Load() == int64(sent) })
}

func pause(c *Channels) {
	done := make(chan struct{})
	c.Pause(func() { close(done) })
	<-done
}

func (c *Channels) idle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sender == nil && c.timer == nil && len(c.readers) == 0
}
