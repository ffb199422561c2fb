package connection

import (
	"errors"
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu/internal/datachannel"
)

// Data turns data channels on.
type Data struct {
	// Opens are the channels that the server opens if it offers. Otherwise it sends on the client's.
	Opens []datachannel.Spec
	// Receive runs on the goroutine of a channel. While it blocks, the client cannot send on that.
	Receive func(label string, message []byte)
}

// DataFailed says that the data channels have ended, so that messages may be lost.
type DataFailed struct{ Err error }

func (DataFailed) connectionEvent() {}

// dataChannels has those of each transport, in the order of Connection.handlers. It is empty without
// Profile.Data.
type dataChannels []*datachannel.Channels

func (c *Connection) newChannels(h *handler, opens []datachannel.Spec) {
	h.channels = datachannel.New(datachannel.Config{
		Log: c.config.Log, Budget: &c.node.DataBudget, Tasks: c.node.Tasks, Opens: opens,
		Receive: c.config.Data.Receive, Failed: func(err error) { h.emit(DataFailed{Err: err}) },
	})
	c.data = append(c.data, h.channels)
}

// SendData queues a message for the client. It needs Profile.Data. Error: datachannel.ErrOverflow.
func (c *Connection) SendData(label string, message []byte, reliable bool) error {
	return c.data[len(c.data)-1].Send(label, message, reliable)
}

// ResumeData follows a Snapshot whose move was cancelled.
func (c *Connection) ResumeData() {
	for _, channels := range c.data {
		channels.Resume()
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

func (d dataChannels) pause(done func()) {
	paused := afterAll(len(d)+1, done)
	for _, channels := range d {
		channels.Pause(paused)
	}
	paused()
}

func (d dataChannels) stop() (states []datachannel.State) {
	for _, channels := range d {
		states = append(states, channels.Stop())
	}
	return states
}

func (d dataChannels) continueFrom(states []datachannel.State, handlers []*handler) error {
	if len(states) != len(d) {
		return errors.New("the report lacks the data channels")
	}
	for i, channels := range d {
		if err := channels.Continue(handlers[i].transport.Load(), states[i]); err != nil {
			return err
		}
	}
	return nil
}
