package connection

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu/internal/datachannel"
)

// Data turns data channels on.
type Data struct {
	// Opens are the channels that the server opens if it offers. Otherwise it sends on the client's.
	Opens []datachannel.Spec
	// Receive runs on the goroutine of a channel. While it blocks, the client cannot send on that.
	Receive func(label string, message []byte)
	// IsLossyPacket tells, without parsing, whether a message may be dropped before Receive. It is optional.
	IsLossyPacket func(label string, message []byte) bool
}

// DataFailed says that the data channels have ended, so that messages may be lost.
type DataFailed struct{ Err error }

func (DataFailed) connectionEvent() {}

func (c *Connection) newChannels(h *handler, opens []datachannel.Spec) {
	h.channels = datachannel.New(datachannel.Config{
		Log: c.config.Log, Budget: &c.node.DataBudget, Senders: &c.node.DataSenders, Tasks: c.node.Tasks, Opens: opens,
		Receive: c.config.Data.Receive, Failed: func(err error) { h.emit(DataFailed{Err: err}) },
	})
}

// Overflow reports whether too many messages have waited for the client.
func (e DataFailed) Overflow() bool { return errors.Is(e.Err, datachannel.ErrOverflow) }

// downlink has the channels on which the client receives. It is nil without Profile.Data.
func (c *Connection) downlink() *datachannel.Channels {
	if c.offerer != nil {
		return c.offerer.handler.channels
	}
	return c.handler.channels
}

// SendData is datachannel.Channels.Send. It needs Profile.Data.
func (c *Connection) SendData(m datachannel.Message) error { return c.downlink().Send(m) }

// CorkData is datachannel.Channels.Cork.
func (c *Connection) CorkData(on bool) {
	if channels := c.downlink(); channels != nil {
		channels.Cork(on)
	}
}

// DataBacklog is datachannel.Channels.Backlog.
func (c *Connection) DataBacklog() (waiting map[string]int, taken int64) {
	if c.downlink() == nil {
		return nil, 0
	}
	return c.downlink().Backlog()
}

// describeData takes a description of the client that has been parsed without an error.
func (h *handler) describeData(sdp string) {
	if h.channels == nil {
		return
	}
	if remote, ok := dataRemote(sdp); ok {
		h.channels.SetRemote(remote)
	}
}

// dataRemote reads the m-line of the data channels, with the defaults of RFC 8841.
func dataRemote(sdp string) (r datachannel.Remote, found bool) {
	_, section, found := strings.Cut(sdp, "\nm=application ")
	section, _, _ = strings.Cut(section, "\nm=")
	r = datachannel.Remote{Port: 5000, MaxMessageSize: 64 << 10}
	for line := range strings.Lines(section) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		switch n, err := strconv.ParseUint(value, 10, 64); {
		case err != nil:
		case name == "a=sctp-port" && n > 0 && n <= math.MaxUint16:
			r.Port = uint16(n)
		case name == "a=max-message-size":
			r.MaxMessageSize = int(min(n, math.MaxInt32))
		}
	}
	return r, found
}

// ResumeData follows a Snapshot whose move was cancelled.
func (c *Connection) ResumeData() {
	for _, h := range withData(c.handlers()) {
		h.channels.Resume()
	}
}

// afterAll returns a function whose nth call runs fn.
func afterAll(n int, fn func()) func() {
	var calls atomic.Int64
	return func() {
		if calls.Add(1) == int64(n) {
			fn()
		}
	}
}

// withData returns all handlers or none, because Profile.Data holds for each transport.
func withData(handlers []*handler) []*handler {
	if handlers[0].channels == nil {
		return nil
	}
	return handlers
}

func pauseData(handlers []*handler, done func()) {
	paused := afterAll(len(withData(handlers))+1, done)
	for _, h := range withData(handlers) {
		h.channels.Pause(paused)
	}
	paused()
}

func stopData(handlers []*handler) (states []datachannel.State) {
	for _, h := range withData(handlers) {
		states = append(states, h.channels.Stop())
	}
	return states
}

func continueData(handlers []*handler, states []datachannel.State) error {
	if len(states) != len(withData(handlers)) {
		return errors.New("the report lacks the data channels")
	}
	for i, state := range states {
		if err := handlers[i].channels.Continue(handlers[i].transport.Load(), state); err != nil {
			return err
		}
	}
	return nil
}
