package sip

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/base/tcpoption"
)

// While the node expects requests from a server, it sends that server a ping on every transport, so that
// firewalls keep the path open. It closes a connection on which a reply is overdue and nothing else has
// arrived. The connection's users then replace it, as they do after the server has closed it.
// A pause of up to 5 s closes no connection.
const (
	ping = "\r\n\r\n" // RFC 5626 §3.5.1

	// keepAlivePeriod is below the 30 s after which Linux forgets a short UDP exchange. Its sum with
	// replyTimeout is below transactionTimeout, so that a missing pong closes a connection before its request fails.
	keepAlivePeriod = 21 * time.Second
	// replyTimeout is for a pong (RFC 5626 §4.4.1), and for the response to a renewal. Its sum with
	// registerPeriod must stay below a minute.
	replyTimeout = 10 * time.Second
	// requestTimeout is for other requests, which a proxy may have passed on to a slow phone. It is below
	// transactionTimeout, so that the request fails with its connection and can be retried.
	requestTimeout = transactionTimeout - 2*time.Second
	// ackTimeout is for TCP's acknowledgements, which also come from a server that sends no pongs.
	// It needs Linux. Elsewhere, only the next request reveals that such a server has gone silent.
	ackTimeout = 20 * time.Second
)

var errSilent = errors.New("the connection is silent")

// keepAlive pings the link that target returns, until the timer is stopped. It skips a link without an
// address, and one with a stream, which sends its own pings. No pong is defined for UDP.
func (e *exchange) keepAlive(target func() link) *timer {
	var next *timer
	var schedule func()
	schedule = func() {
		next = e.after(keepAlivePeriod, func() {
			l := target()
			if l.transport == overUDP {
				_ = e.agent.send(l, []byte(ping)) // a failure is like a lost packet
			}
			schedule()
		})
	}
	schedule()
	return &timer{cancel: func() bool { next.stop(); return true }}
}

// expectedLink is where the far end's next message will come from. A caller gets no pings before its
// ACK, because only that proves its address.
func (c *call) expectedLink() link {
	switch {
	case c.ended, c.incoming != nil && !c.incoming.confirmed:
	case c.dialog != nil:
		return c.dialog.link
	case c.invite != nil && c.invite.proceeding:
		return c.invite.link
	}
	return link{}
}

// keepAlive pings until the stream closes, on an accepted connection only while it has a call.
func (a *Agent) keepAlive(to link) {
	s := to.stream
	tcpoption.LimitUnacknowledged(s.raw, ackTimeout)
	a.tasks.GoOwned("keep-alive", s.close, func(context.Context) error {
		ticker := time.NewTicker(keepAlivePeriod)
		defer ticker.Stop()
		for s.ctx.Err() == nil {
			select {
			case <-s.ctx.Done():
			case <-ticker.C:
				if !s.accepted() || s.calls.Load() > 0 {
					s.ping()
				}
			}
		}
		cause := context.Cause(s.ctx)
		if errors.Is(cause, errSilent) || errors.Is(cause, syscall.ETIMEDOUT) {
			a.Logger.Warn("closed a silent SIP connection", "remote", to.address, "reason", cause)
		}
		return nil
	})
}

// ping requires a pong only from a server that has sent one on this connection. A line break counts as
// one only if nothing else has arrived, because it could be part of the server's own ping, or follow a message.
func (s *stream) ping() {
	arrivals, lineBreaks := s.arrivals.Load(), s.lineBreaks.Load()
	_ = s.write([]byte(ping)) // a failure closes the stream
	s.afterReading(replyTimeout, func() {
		switch arrived := s.arrivals.Load() - arrivals; {
		case arrived == 0 && s.pongs.Load():
			s.close(errSilent)
		case arrived == 1 && s.lineBreaks.Load() == lineBreaks+1:
			s.pongs.Store(true)
		}
	})
}

// expectResponse precedes a request. If the server sends pongs, they alone decide, because a response
// can be late for other reasons. A new connection has the transaction's whole time, so that a slow
// registrar still works.
func (s *stream) expectResponse(method sip.RequestMethod, reused bool) {
	limit := requestTimeout
	switch {
	case !reused:
		limit = transactionTimeout + time.Second // the transaction fails first, and is not retried
	case method == sip.REGISTER:
		limit = replyTimeout
	}
	arrivals := s.arrivals.Load()
	s.afterReading(limit, func() {
		if s.arrivals.Load() == arrivals && !s.pongs.Load() {
			s.close(errSilent)
		}
	})
}

// afterReading calls f after a delay. The last second has its own timer, which lets the stream read what
// has arrived during a stall of this process.
func (s *stream) afterReading(delay time.Duration, f func()) {
	run.Timer(delay-time.Second, s.close, func() { run.Timer(time.Second, s.close, f) })
}

// deservesRetry reports whether a request has failed on a connection that had worked before and has
// closed since. A new connection may then succeed. Its own failure is not retried.
func (t *transaction) deservesRetry(err error) bool {
	return err != nil && t.reused && !t.link.isOpen()
}
