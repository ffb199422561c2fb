package connection

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

const (
	// silenceInterval is the least time between two Silent events.
	silenceInterval = int64(15 * time.Second)
	// wakeLimit is how long clients may stay silent after this process was paused, because some will
	// have given up their path.
	wakeLimit = 3 * time.Second
)

// handler implements transport.Handler. Its methods run on the client's media goroutine.
type handler struct {
	connection *Connection
	transport  atomic.Pointer[transport.Session]
	firstUse   atomic.Pointer[func()] // see Connection.OnFirstUse
	silentAt   atomic.Int64
}

func (h *handler) emit(e Event) {
	owner := h.connection.config.Owner
	owner.Post(func() { owner.Connection(e) })
}

func (h *handler) noteUse() {
	if fn := h.firstUse.Load(); fn != nil && h.firstUse.CompareAndSwap(fn, nil) {
		(*fn)()
	}
}

func (h *handler) Ready() {
	c := h.connection
	c.config.Owner.Post(func() {
		c.ready = true
		c.config.Owner.Connection(Ready{})
	})
}

func (h *handler) Confirmed(generation int) {
	if !h.connection.link.Publishes() { // a publisher may nominate a path long before it sends on it
		h.noteUse()
	}
	h.emit(Confirmed{Generation: generation})
}

func (h *handler) RTP(batch []*rtp.Packet) {
	h.connection.link.RTP(batch)
	h.noteUse()
}

func (h *handler) RTCP(packet []byte, arrival int64) {
	h.connection.link.RTCP(packet, arrival)
	h.noteUse()
}

func (h *handler) Tick(now int64) {
	h.connection.link.Tick(now)
	t, last := h.transport.Load(), h.silentAt.Load()
	if t == nil || t.Silence() < int64(h.connection.config.SilenceLimit) || last != 0 && now-last < silenceInterval || run.JustWoke(wakeLimit) {
		return
	}
	h.silentAt.Store(now)
	h.emit(Silent{})
}

func (h *handler) Failed(err error) {
	config := &h.connection.config
	if !errors.Is(err, transport.ErrClosed) {
		config.Owner.Fail(err)
		return
	}
	config.Log.Debug("media connection closed", "error", err)
	h.emit(Closed{})
}
