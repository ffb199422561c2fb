//go:build linux

package transport

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/base/rawio"
	"github.com/fjord-media/fjord/sfu/internal/prefetch"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/turn"
)

const (
	// readMessages is how many datagrams one system call reads at most.
	readMessages  = 64
	maxKernelWait = int64(5 * time.Millisecond)
)

// inbox reads the socket.
type inbox struct {
	socket     *Socket
	udp        udpSocket
	private    *localAddr
	localAddrs *localAddrs
	frames     frames
	rate       readRate
	newest     int64                // arrival
	timed      bool                 // the socket has a deadline, at which frames stop waiting
	routes     [readMessages]*Route // nil: not established
	datagrams  [readMessages][]byte
	messages   [readMessages]rawio.Message
	parts      [readMessages]unix.Iovec
	names      [readMessages]rawio.Sockaddr
	controls   [readMessages][128]byte
	buffers    [readMessages][rtp.MaxSize]byte
}

func (s *Socket) newInbox(port *udpPort) *inbox {
	in := &inbox{socket: s, udp: port.udp, localAddrs: newLocalAddrs(port.raw, s.LocalAddr().Addr())}
	in.prepare(readMessages)
	return in
}

// readUDP reads the datagrams to the private address until the socket is closed.
func (s *Socket) readUDP(ctx context.Context, private *localAddr) error {
	in := s.newInbox(private.port)
	in.private = private
	return in.read(ctx)
}

// read reads datagrams until the socket is closed.
func (in *inbox) read(ctx context.Context) error {
	for {
		err := in.udp.ready.Read(in.receive)
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			in.deliverAll(in.socket.Now())
		case err != nil || ctx.Err() != nil:
			return nil // closed
		}
	}
}

// receive handles what is there, and then has the caller wait for more: of what comes in
// the meantime, the poller knows.
func (in *inbox) receive(uintptr) bool {
	s := in.socket
	var now int64
	for {
		n, err := rawio.ReceiveMany(uintptr(in.udp.socketFD), in.messages[:])
		if err != nil && !errors.Is(err, syscall.EAGAIN) { // an ICMP error of some client's address
			return true
		}
		now = s.Now()
		wall := in.wallClock()
		in.resolve(n)
		for i := range n {
			in.deliverOne(i, now, wall)
		}
		in.prepare(n)
		if in.private == nil && !in.rate.feedback {
			s.readers.datagrams.Add(int64(n))
		}
		if in.rate.add(n, now) {
			in.setPolling(in.rate.polling)
		}
		if n < readMessages { // it has seen the end of the queue
			break
		}
		in.frames.settle(now)
		in.frames.ready.wake() // the reader is behind
	}
	if in.rate.polling {
		in.udp.wakeAfter(in.rate.period())
	}
	in.deliverAll(now)
	return false
}

// setPolling switches between a wake-up for each datagram and one per pollPeriod. Polling would
// blur the arrival times by which publishers estimate their bandwidth, so the kernel notes them.
func (in *inbox) setPolling(on bool) {
	in.udp.watchSocket(!on)
	value := 0
	if on && !in.rate.feedback {
		value = 1
	}
	_ = unix.SetsockoptInt(in.udp.socketFD, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, value) // without it, the time of the read counts
}

// wallClock is the present on the clock of the kernel's timestamps; 0: there are none.
func (in *inbox) wallClock() int64 {
	if !in.rate.polling {
		return 0
	}
	return time.Now().UnixNano()
}

// arrival is when a datagram arrived. It is never before that of the previous one, whatever the wall
// clock does. It is at most maxKernelWait ago, so that a stall of the process is not taken for overload.
func (in *inbox) arrival(control []byte, now, wall int64) int64 {
	if stamp, ok := rawio.Timestamp(control); ok && wall != 0 {
		now -= min(max(wall-stamp, 0), maxKernelWait)
	}
	in.newest = max(in.newest, now)
	return in.newest
}

// deliverAll has the sessions go on whose frames are complete or late. For the others it sets a
// deadline, unless the next poll is coming.
func (in *inbox) deliverAll(now int64) {
	s := in.socket
	switch waits := in.frames.settle(now); {
	case waits && !in.rate.polling:
		_ = in.udp.epoll.SetReadDeadline(time.Now().Add(frameWait))
		in.timed = true
	case in.timed:
		_ = in.udp.epoll.SetReadDeadline(time.Time{})
		in.timed = false
	}
	in.frames.ready.run(s, now, in.rate.budget())
}

// resolve finds the routes of the first n messages.
func (in *inbox) resolve(n int) {
	s := in.socket
	s.mu.RLock()
	for i := range n {
		in.routes[i], in.datagrams[i] = s.established(in.names[i].AddrPort(), in.buffers[i][:in.messages[i].Size])
		if r := in.routes[i]; r != nil {
			prefetch.Object(r.owner.Load())
		}
	}
	s.mu.RUnlock()
}

// deliverOne hands a datagram on.
func (in *inbox) deliverOne(i int, now, wall int64) {
	control := in.controls[i][:in.messages[i].Header.Controllen]
	p := in.socket.pool.Fit(len(in.datagrams[i]))
	p.SetSize(copy(p.Buffer(), in.datagrams[i]))
	p.Arrival = in.arrival(control, now, wall)
	v := via{frames: &in.frames, localAddr: in.private}
	if r := in.routes[i]; r != nil {
		in.routes[i] = nil
		in.socket.deliver(p, r, v.frames)
		return
	}
	if in.private == nil && in.localAddrs.enabled {
		v.localAddr = in.localAddrs.find(control)
	}
	in.socket.demux(p, turn.Flow{Addr: in.names[i].AddrPort()}, v)
}

// prepare has the first n messages, which were used, take others.
func (in *inbox) prepare(n int) {
	for i := range n {
		in.parts[i].Base = &in.buffers[i][0]
		in.parts[i].SetLen(rtp.MaxSize)
		h := &in.messages[i].Header
		h.Name, h.Namelen = &in.names[i][0], unix.SizeofSockaddrInet6
		h.Iov = &in.parts[i]
		h.SetIovlen(1)
		h.Control = &in.controls[i][0]
		h.SetControllen(len(in.controls[i]))
	}
}
