//go:build linux

package transport

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/base/rawio"
)

// readable is edge-triggered for takeEvents. gVisor keeps a level-triggered event while datagrams are
// waiting, and then reports no further one.
const readable = unix.EPOLLIN | unix.EPOLLET

// poller wakes the reader of the UDP socket: for each datagram, or by a timer while datagrams are
// frequent. The runtime's poller cannot ignore a socket, and also wakes a thread whenever a sent
// packet has left. So it watches only an epoll instance of ours, which watches socket and timer.
type poller struct {
	socket *os.File // not known to the runtime's poller; all calls use MSG_DONTWAIT
	epoll  *os.File
	ready  syscall.RawConn // of epoll

	// These descriptors are valid inside ready.Read, for which Close waits.
	socketFD, epollFD, timerFD int
}

// newPoller takes over the socket of conn, and closes conn unless it fails.
func newPoller(conn *net.UDPConn) (*poller, error) {
	p := &poller{socketFD: -1, epollFD: -1, timerFD: -1}
	if err := p.open(conn); err != nil {
		for _, fd := range []int{p.socketFD, p.epollFD, p.timerFD} {
			_ = unix.Close(fd) // some were never opened
		}
		return nil, fmt.Errorf("poll the UDP socket: %w", err)
	}
	// os.NewFile gives exactly the non-blocking descriptors to the runtime's poller.
	p.socket, p.epoll = os.NewFile(uintptr(p.socketFD), "udp"), os.NewFile(uintptr(p.epollFD), "epoll")
	p.ready, _ = p.epoll.SyscallConn() // it fails only for a nil file
	_ = conn.Close()                   // its duplicate keeps the port
	return p, nil
}

func (p *poller) open(conn *net.UDPConn) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	if failed := raw.Control(func(fd uintptr) { p.socketFD, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) }); failed != nil || err != nil {
		return errors.Join(failed, err)
	}
	if p.epollFD, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return err
	}
	if p.timerFD, err = unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC); err != nil {
		return err
	}
	return errors.Join(
		unix.EpollCtl(p.epollFD, unix.EPOLL_CTL_ADD, p.timerFD, &unix.EpollEvent{Events: readable}),
		unix.EpollCtl(p.epollFD, unix.EPOLL_CTL_ADD, p.socketFD, &unix.EpollEvent{Events: readable}),
		unix.SetNonblock(p.epollFD, true),
		unix.SetNonblock(p.socketFD, false),
	)
}

// watchSocket says whether datagrams wake the reader. Those that are waiting wake it at once.
func (p *poller) watchSocket(on bool) {
	var event unix.EpollEvent
	if on {
		event.Events = readable
	}
	_ = unix.EpollCtl(p.epollFD, unix.EPOLL_CTL_MOD, p.socketFD, &event) // it fails only for wrong arguments
}

// takeEvents discards the events of the epoll instance. Linux does not need that.
func (p *poller) takeEvents() {
	var events [2]unix.EpollEvent
	_, _ = unix.EpollWait(p.epollFD, events[:], 0) // the reader finds out itself what is ready
}

// wakeAfter sets the timer, in nanoseconds.
func (p *poller) wakeAfter(wait int64) { rawio.SetTimer(uintptr(p.timerFD), wait) }

// Close waits for the reader to leave ready.Read.
func (p *poller) Close() error {
	if err := p.epoll.Close(); err != nil {
		return err
	}
	return errors.Join(unix.Close(p.timerFD), p.socket.Close())
}
