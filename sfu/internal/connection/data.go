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

func (c *Connection) newChannels(h *handler, opens []datachannel.Spec) {
	h.channels = datachannel.New(datachannel.Config{
		Log: c.config.Log, Budget: &c.node.DataBudget, Tasks: c.node.Tasks, Opens: opens,
		Receive: c.config.Data.Receive, Failed: func(err error) { h.emit(DataFailed{Err: err}) },
	})
}

// SendData queues a message for the client. It needs Profile.Data. Error: datachannel.ErrOverflow.
func (c *Connection) SendData(label string, message []byte, reliable bool) error {
	if c.offerer != nil {
		return c.offerer.handler.channels.Send(label, message, reliable)
	}
	return c.handler.channels.Send(label, message, reliable)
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
