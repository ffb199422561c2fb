package datachannel

import (
	"bytes"
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/transport"
)

const (
	// pauseLimit is how long Pause waits for a Receive that blocks.
	pauseLimit = time.Second
	// movableBacklog bounds a State, which delays all else on the connection between the two nodes.
	movableBacklog = 2 << 20
)

var (
	errClosed  = errors.New("they are not running")
	errBacklog = fmt.Errorf("more than %d bytes wait for the client", movableBacklog)
	errBlocked = errors.New("a message of the client still waits for its receivers")
)

// State is what another node needs to continue. Fields may be added, but not renamed.
type State struct {
	Sealed []byte `json:",omitempty"` // DTLS keys and a snapshot, encrypted
	Error  string `json:",omitempty"` // why there is none
}

type snapshot struct {
	Association *association
	Backlog     map[string][][]byte
	Sources     map[string][]string // of each message in Backlog
}

// Pause stops calling Receive. The client's messages wait, for Resume or in the State, and sending
// goes on. The function runs on another goroutine when Receive has returned, or after pauseLimit.
func (c *Channels) Pause(done func()) {
	once := sync.OnceFunc(done)
	limit := run.Timer(pauseLimit, c.abort, once)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.paused, c.onPause = true, func() { limit.Stop(); once() }
	c.confirmPause()
}

func (c *Channels) confirmPause() {
	if c.onPause != nil && len(c.readers) == 0 {
		c.spawn(c.onPause)
		c.onPause = nil
	}
}

// Resume undoes Pause. It does nothing after Stop.
func (c *Channels) Resume() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.paused = false
	c.startReaders()
}

// Stop ends the channels and the connection's DTLS for good, unnoticed by the client.
func (c *Channels) Stop() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.close()
	if c.link == nil {
		return State{Error: errClosed.Error()}
	}
	var plain bytes.Buffer
	var err error
	switch {
	case c.closed:
		err = cmp.Or(c.err, errClosed)
	case len(c.readers) > 0: // later messages could overtake that one
		err = errBlocked
	case c.backlog.bytes > movableBacklog:
		err = errBacklog
	default:
		state := snapshot{Association: c.state}
		state.Backlog, state.Sources = c.backlog.take()
		err = gob.NewEncoder(&plain).Encode(state)
	}
	sealed, stopErr := c.link.Stop(plain.Bytes())
	if err = cmp.Or(err, stopErr); err != nil {
		return State{Error: err.Error()}
	}
	return State{Sealed: sealed}
}

// Continue takes the place of Start after Import. The old node's messages go before those that
// were given to Send here. After an error, the client must connect again.
func (c *Channels) Continue(session *transport.Session, state State) error {
	if session.Records() == nil {
		return errNoDTLS
	}
	if err := c.restore(session.Records(), state); err != nil {
		return fmt.Errorf("data channels cannot move: %w", err)
	}
	return nil
}

func (c *Channels) restore(l link, state State) error {
	if state.Error != "" {
		return errors.New(state.Error)
	}
	plain, err := l.Continue(state.Sealed)
	if err != nil {
		return err
	}
	old := snapshot{Association: &association{}}
	if err := gob.NewDecoder(bytes.NewReader(plain)).Decode(&old); err != nil {
		return err
	}
	defer c.backlog.budget.relieve()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.link != nil {
		return cmp.Or(c.err, errClosed)
	}
	messages, sources := c.backlog.take()
	c.backlog.put(old.Backlog, old.Sources)
	c.backlog.put(messages, sources)
	c.link, c.state = l, old.Association
	if c.state.Established && !c.state.Ended {
		l.Send(c.state.sack()) // the old node's last one may have been lost
	}
	l.OnClose(c.linkClosed)
	l.Listen(c.receive)
	c.startReaders()
	c.transmit()
	return nil
}
