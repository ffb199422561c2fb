//go:build linux

package transport

import (
	"encoding/binary"
	"net/netip"
	"os"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// narrowLink is a port whose packets stay in its send buffer until the test reads them. Loopback takes
// every UDP packet at once, so it uses a pair of Unix sockets.
type narrowLink struct {
	t      *testing.T
	socket *Socket
	at     *localAddr
	far    *os.File
}

func newNarrowLink(t *testing.T) narrowLink {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.SetsockoptInt(fds[0], unix.SOL_SOCKET, unix.SO_SNDBUF, 1); err != nil { // the least
		t.Fatal(err)
	}
	near, far := os.NewFile(uintptr(fds[0]), "near"), os.NewFile(uintptr(fds[1]), "far")
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	raw, _ := near.SyscallConn()
	return narrowLink{t, listen(t, Options{}), &localAddr{port: &udpPort{raw: raw}}, far}
}

// send sends packets that name their client, their kind and their number.
func (l narrowLink) send(client int, video bool, count int) {
	r := &Route{socket: l.socket, addr: netip.AddrPortFrom(netip.IPv4Unspecified(), uint16(client)), localAddr: l.at}
	r.singly.Store(1 << 62)
	b := NewBatch(video)
	defer b.Release()
	b.Aim(r)
	for n := range count {
		buffer, _ := b.Open(4)
		kind := byte('a')
		if video {
			kind = 'v'
		}
		b.Add(binary.BigEndian.AppendUint16(append(buffer, byte(client), kind), uint16(n)))
	}
}

func (l narrowLink) unsent() int { return int(l.socket.Tally().Sum().Unsent) }

// receive reads until the queue is empty.
func (l narrowLink) receive() (packets [][4]byte) {
	for {
		var p [4]byte
		empty := l.at.port.queue.isEmpty()
		_ = l.far.SetReadDeadline(time.Now().Add(5 * time.Millisecond))
		if _, err := l.far.Read(p[:]); err == nil {
			packets = append(packets, p)
		} else if empty && !l.readable() {
			return packets
		}
	}
}

func (l narrowLink) readable() (waiting bool) {
	raw, _ := l.far.SyscallConn()
	_ = raw.Control(func(fd uintptr) {
		n, _ := unix.IoctlGetInt(int(fd), unix.SIOCINQ)
		waiting = n > 0
	})
	return waiting
}

func TestBurstIsDelayedAndNotLost(t *testing.T) {
	const clients, each = 16, 40
	l := newNarrowLink(t)
	l.at.port.queue.maxWait = int64(wait.Timeout)
	var senders sync.WaitGroup
	for client := range clients {
		senders.Go(func() { l.send(client, true, each) })
	}
	senders.Wait() // none has waited for the link
	l.send(0, false, 1)
	wait.For(t, "audio to wait for the link", l.at.port.queue.urgentWaits.Load)

	var next [clients]int
	packets := l.receive()
	for i, p := range packets {
		switch client, number := p[0], int(binary.BigEndian.Uint16(p[2:])); {
		case p[1] == 'a' && i > clients*each/4:
			t.Errorf("the audio is packet %d of %d", i, len(packets))
		case p[1] == 'v' && number != next[client]:
			t.Fatalf("client %d gets packet %d instead of %d", client, number, next[client])
		case p[1] == 'v':
			next[client]++
		}
	}
	if len(packets) != clients*each+1 || l.unsent() != 0 {
		t.Errorf("%d packets have arrived, and %d count as unsent", len(packets), l.unsent())
	}
}

func TestFullLinkBuildsNoGrowingQueue(t *testing.T) {
	const each = 500
	l := newNarrowLink(t)
	l.send(0, true, each)
	l.send(0, false, each)
	wait.For(t, "the queue to drop its packets", l.at.port.queue.isEmpty)
	if arrived := len(l.receive()); arrived == 0 || arrived+l.unsent() != 2*each {
		t.Errorf("%d packets have arrived, and %d count as unsent", arrived, l.unsent())
	}
	l.send(0, true, 1)
	if len(l.receive()) != 1 {
		t.Error("the free link gets nothing")
	}
}

func TestKernelReportsBuffersAndDrops(t *testing.T) {
	const sent = 1000
	s := listen(t, Options{})
	if k := s.Kernel(); k.ReceiveBuffer <= 0 || k.ReceiveBuffer > WantedBuffer || k.SendBuffer <= 0 || k.SendBuffer > WantedBuffer || k.Dropped != 0 {
		t.Errorf("a new socket reports %+v", k)
	}
	const small = 100_000
	_ = s.raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUF, small) })
	in, client := (*s.readers.media.Load())[0], loopbackUDP(t)
	defer client.Close()
	in.mu.Lock() // as if the reader had no CPU
	for range sent {
		if _, err := client.WriteToUDPAddrPort(make([]byte, 100), s.LocalAddr()); err != nil {
			t.Fatal(err)
		}
	}
	in.mu.Unlock()
	wait.For(t, "the reader to notice the drops", func() bool {
		s.overflows.mu.Lock()
		defer s.overflows.mu.Unlock()
		return s.overflows.last != 0
	})
	if k := s.Kernel(); k.ReceiveBuffer != small || k.Dropped < sent/2 || k.Dropped >= sent {
		t.Errorf("after %d datagrams, the socket reports %+v", sent, k)
	}
}

func TestForwardingGoroutineReadsForALateReader(t *testing.T) {
	s, conn, client := listen(t, Options{}), loopbackUDP(t), loopbackUDP(t)
	defer client.Close()
	port, addr := &udpPort{}, conn.LocalAddr()
	if err := port.open(conn); err != nil {
		t.Fatal(err)
	}
	defer port.close()
	in := s.newInbox(port) // no goroutine reads it
	if _, err := client.WriteTo([]byte{1}, addr); err != nil {
		t.Fatal(err)
	}
	waiting := func() (n int) {
		_ = port.raw.Control(func(fd uintptr) { n, _ = unix.IoctlGetInt(int(fd), unix.SIOCINQ) })
		return n
	}
	wait.For(t, "the datagram", func() bool { return waiting() > 0 })
	if in.readIfLate(lateRead); waiting() == 0 {
		t.Error("it has read in place of a reader that is on time")
	}
	if in.readIfLate(lateRead + 1); waiting() != 0 {
		t.Error("the datagram is still in the socket")
	}
}
