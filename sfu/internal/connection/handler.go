package connection

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/datachannel"
	"github.com/fjord-media/fjord/sfu/internal/forward"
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
	side       forward.Side
	channels   *datachannel.Channels // nil without Profile.Data
	ready      *bool                 // of the mailbox
	optional   bool                  // the client may leave this transport unused
	transport  atomic.Pointer[transport.Session]
	firstUse   atomic.Pointer[func()] // see Connection.OnFirstUse
	silentAt   atomic.Int64
	confirmed  atomic.Int64 // the generation of the newest Confirmed
}

// open and close run on the mailbox.
func (h *handler) open() (*transport.Session, error) {
	t, err := h.connection.node.Socket.NewSession(h.connection.config.Peer, h)
	if err != nil {
		return nil, err
	}
	if h.channels != nil {
		t.KeepDTLS()
	}
	if h.connection.config.KeepsPath {
		t.MatchFragments()
	}
	h.transport.Store(t)
	return t, nil
}

func (h *handler) close() {
	if h.channels != nil {
		h.channels.Close()
	}
	if t := h.transport.Load(); t != nil {
		if h.connection.config.CloseNotify {
			t.CloseNotify()
		}
		t.Close()
	}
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
		*h.ready = true
		if h.channels != nil {
			h.channels.Start(h.transport.Load())
		}
		c.config.Owner.Connection(Ready{})
	})
}

func (h *handler) Confirmed(generation int) {
	if !h.side.Publishes() { // a publisher may nominate a path long before it sends on it
		h.noteUse()
	}
	h.confirmed.Store(int64(generation))
	h.emit(Confirmed{Generation: generation})
}

func (h *handler) RTP(batch []*rtp.Packet) {
	h.side.RTP(batch)
	h.noteUse()
}

func (h *handler) RTCP(packet []byte, arrival int64) {
	h.side.RTCP(packet, arrival)
	h.noteUse()
}

func (h *handler) Tick(now int64) {
	h.side.Tick(now)
	t, last := h.transport.Load(), h.silentAt.Load()
	if t == nil || h.optional || t.Silence() < int64(h.connection.config.SilenceLimit) || last != 0 && now-last < silenceInterval || run.JustWoke(wakeLimit) {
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
