package mediaclient

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"
)

// hoardFor is how long libwebrtc keeps the TURN allocations of earlier rounds.
const hoardFor = time.Minute

// hoard makes an allocation at each TURN server of an offerData and keeps them for
// a while.
func (c *Client) hoard(d offerData) {
	if !c.options.Hoard {
		return
	}
	for _, t := range d.Turns {
		server := net.JoinHostPort(t.Addr, itoa(t.Port))
		config := turn.ClientConfig{TURNServerAddr: server, STUNServerAddr: server, Username: t.Username, Password: t.Password}
		c.tasks.Go("hoard", func(ctx context.Context) error {
			err := keepAllocation(ctx, t.Transport, server, config)
			if _, refused := errors.AsType[*stun.TurnError](err); refused {
				c.mu.Lock()
				defer c.mu.Unlock()
				c.refused = append(c.refused, fmt.Errorf("TURN over %s: %w", t.Transport, err))
			}
			return err
		})
	}
}

func keepAllocation(ctx context.Context, transport, server string, config turn.ClientConfig) error {
	if transport == "tcp" {
		stream, err := (&net.Dialer{}).DialContext(ctx, transport, server)
		if err != nil {
			return err
		}
		config.Conn = turn.NewSTUNConn(stream)
	} else {
		var err error
		if config.Conn, err = net.ListenPacket("udp4", "127.0.0.1:0"); err != nil {
			return err
		}
	}
	defer func() { _ = config.Conn.Close() }()
	client, err := turn.NewClient(&config)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.Listen(); err != nil {
		return err
	}
	relayed, err := client.Allocate()
	if err != nil {
		return err
	}
	defer func() { _ = relayed.Close() }() // gives it back, unless the server has ended it
	select {
	case <-ctx.Done():
	case <-time.After(hoardFor):
	}
	return nil
}

// Refused are the server's answers to Hoard that were errors.
func (c *Client) Refused() []error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]error(nil), c.refused...)
}
