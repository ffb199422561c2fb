//go:build linux

package transport

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/base/rawio"
	"github.com/fjord-media/fjord/sfu/internal/prefetch"
	"github.com/fjord-media/fjord/sfu/internal/turn"
	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	// readMessages is how many datagrams one system call reads at most.
	readMessages  = 64
	maxKernelWait = int64(5 * time.Millisecond)
	// lateRead is the time without a read after which a goroutine that forwards media reads the socket.
	lateRead = 2 * pollPeriod
)

// inbox reads the socket.
type inbox struct {
	socket   *Socket
	udp      udpSocket
	raw      syscall.RawConn
	private  *localAddr
	readAt   atomic.Int64
	readLate func(fd uintptr) // in.readForReader, made once

	mu         sync.Mutex // held by the goroutine that reads
	drops      uint32     // the kernel's count
	lateSince  int64      // when readIfLate began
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
	in := &inbox{socket: s, udp: port.udp, raw: port.raw, localAddrs: newLocalAddrs(port.raw, s.LocalAddr().Addr())}
	in.readLate = in.readForReader
	in.prepare(readMessages)
	return in
}

// readUDP reads the datagrams to the private address until the socket is closed.
func (s *Socket) readUDP(ctx context.Context, private *localAddr) error {
	in := s.newInbox(private.port)
	in.private = private
	s.readers.addPrivate(in)
	return in.read(ctx)
}

func (r *readers) addPrivate(in *inbox) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.addMedia(in)
}

// read reads datagrams until the socket is closed.
func (in *inbox) read(ctx context.Context) error {
	for {
		err := in.udp.ready.Read(in.receive)
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			in.deliverLate()
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("read the media socket: %w", err)
		}
	}
}

// deliverLate ends the wait of incomplete frames.
func (in *inbox) deliverLate() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.deliverAll(in.socket.Now())
}

// receive handles what is there, and then has the caller wait for more: of what comes in
// the meantime, the poller knows.
func (in *inbox) receive(uintptr) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.socket.readers.waitsOnEpoll {
		in.udp.takeEvents()
	}
	now, ok := in.readAll(uintptr(in.udp.socketFD), true)
	if !ok {
		return true
	}
	if in.rate.polling {
		in.udp.wakeAfter(in.rate.period())
	}
	in.deliverAll(now)
	return false
}

// readAll reads to the end of the socket's queue, and returns the time of the last read. Only the
// socket's own goroutine may change how it is woken.
func (in *inbox) readAll(fd uintptr, own bool) (now int64, ok bool) {
	s := in.socket
	for {
		n, err := rawio.ReceiveMany(fd, in.messages[:])
		if err != nil && !errors.Is(err, syscall.EAGAIN) { // an ICMP error of some client's address
			return 0, false
		}
		now = s.Now()
		in.readAt.Store(now)
		wall := in.wallClock()
		in.resolve(n)
		for next := 0; next < n; {
			next = in.deliverFrom(next, n, now, wall)
		}
		in.prepare(n)
		if in.private == nil && !in.rate.feedback {
			s.readers.datagrams.Add(int64(n))
		}
		if !own {
			in.rate.datagrams += int64(n)
		} else if in.rate.add(n, now) {
			in.setPolling(in.rate.polling)
		}
		if n < readMessages { // it has seen the end of the queue
			return now, true
		}
		in.noteDrops(fd, now)
		in.frames.settle(now)
		in.frames.ready.wake() // the reader is behind
		if !own && now-in.lateSince > lateRead {
			return now, true // a flood must not keep the caller from its own packets
		}
	}
}

// noteDrops follows a full read. Linux's default buffer holds more datagrams than that, so no overflow is missed.
func (in *inbox) noteDrops(fd uintptr, now int64) {
	if drops := rawio.Drops(fd); drops != in.drops && !in.rate.feedback {
		in.drops = drops
		in.socket.overflows.note(now)
		in.socket.readers.spreadAtOnce(in.socket, now)
	}
}

// readIfLate reads in place of the socket's goroutine. Go's scheduler runs that one only after all that
// are forwarding, and by then a small receive buffer has dropped audio and video alike. In the
// sessions' queues, the overload rule can tell them apart.
func (in *inbox) readIfLate(now int64) {
	if now-in.readAt.Load() > lateRead && in.mu.TryLock() {
		defer in.mu.Unlock()
		defer in.socket.tasks.Escalate("udp") // the inbox does not belong to the caller's session
		in.lateSince = now
		_ = in.raw.Control(in.readLate) // a closed socket has nothing to read
	}
}

func (in *inbox) readForReader(fd uintptr) {
	now, _ := in.readAll(fd, false)
	in.frames.settle(max(now, in.frames.since) + int64(frameWait)) // no deadline would end the wait of a frame
	in.frames.ready.wake()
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
	in.socket.mu.RLock()
	defer in.socket.mu.RUnlock()
	for next := 0; next < n; {
		next = in.resolveFrom(next, n)
	}
}

// resolveFrom returns n, or the index after a message that has panicked. That message stays empty.
func (in *inbox) resolveFrom(first, n int) (next int) {
	s := in.socket
	defer s.tasks.Recover("datagram")
	for i := first; i < n; i++ {
		next, in.routes[i], in.datagrams[i] = i+1, nil, nil
		in.routes[i], in.datagrams[i] = s.established(in.names[i].AddrPort(), in.buffers[i][:in.messages[i].Size])
		if r := in.routes[i]; r != nil {
			prefetch.Object(r.owner.Load())
		}
	}
	return next
}

// deliverFrom is resolveFrom for deliverOne. One deferred call serves the whole batch, so that a packet pays nothing for the recovery.
func (in *inbox) deliverFrom(first, n int, now, wall int64) (next int) {
	defer in.socket.tasks.Recover("datagram")
	for i := first; i < n; i++ {
		next = i + 1
		in.deliverOne(i, now, wall)
	}
	return next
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
