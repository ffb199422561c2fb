//go:build bench && linux

package bench

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/base/rawio"
)

// sendBatch is the messages of one system call. A pass of the server has at most 24.
const sendBatch = 20

// TestBenchSendPaths compares the CPU time of ways to send, for ADR 006. It measures only the
// system calls, and no receiver is waiting, so a server gains at most half as much.
func TestBenchSendPaths(t *testing.T) {
	runtime.LockOSThread() // for its CPU clock, and because a ring has one issuer
	defer runtime.UnlockOSThread()
	for _, media := range []struct {
		name          string
		packets, size int
	}{{"video", 4, 1076}, {"audio", 1, 116}} {
		a, other := newAudience(t, media.packets, media.size), newAudience(t, media.packets, media.size)
		shared, ring := udpSocket(t), newRing(t)
		compareSendPaths(media.name+", one core", []sendPath{
			{"sendmmsg", func() time.Duration { return a.cost(a.sendMany(shared)) }},
			{"connected sockets", func() time.Duration { return a.cost(a.sendConnected) }},
			{"io_uring", func() time.Duration {
				return a.cost(func(from int) error {
					return ring.send(slices.Repeat([]int{shared}, sendBatch), a.addressed[from:])
				})
			}},
			{"io_uring and connected sockets", func() time.Duration {
				return a.cost(func(from int) error { return ring.send(a.connected[from:][:sendBatch], a.unaddressed[from:]) })
			}},
		})
		own := udpSocket(t)
		compareSendPaths(media.name+", two cores", []sendPath{
			{"one socket", func() time.Duration { return costOnTwoCores([2]*audience{a, other}, [2]int{shared, shared}) }},
			{"a socket per core", func() time.Duration { return costOnTwoCores([2]*audience{a, other}, [2]int{shared, own}) }},
		})
	}
}

// sendPath is a way to send. cost measures its CPU time per packet once.
type sendPath struct {
	name string
	cost func() time.Duration
}

// compareSendPaths has the paths take short turns, so that a change of the machine's speed affects all.
func compareSendPaths(title string, paths []sendPath) {
	const turns = 60
	costs, ratios := make([][]float64, len(paths)), make([][]float64, len(paths))
	for turn := range turns {
		for i, p := range paths {
			costs[i] = append(costs[i], p.cost().Seconds()*1e6)
			ratios[i] = append(ratios[i], costs[i][turn]/costs[0][turn])
		}
	}
	for i, p := range paths {
		row(title+": "+p.name, fmt.Sprintf("%.2f µs", median(costs[i])), fmt.Sprintf("%.2f of the first", median(ratios[i])))
	}
}

// audience is receiving sockets, and a message of one frame for each.
type audience struct {
	t                      *testing.T
	packets                int // of a frame
	sinks, connected       []int
	addressed, unaddressed []rawio.Message
}

func udpSocket(t *testing.T) int {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	return fd
}

func newAudience(t *testing.T, packets, size int) *audience {
	a, segment := &audience{t: t, packets: packets}, rawio.AppendSegment(nil, size)
	for range 4 * sendBatch {
		sink, sender := udpSocket(t), udpSocket(t)
		address, err := unix.Getsockname(sink)
		if err := errors.Join(err, unix.Connect(sender, address)); err != nil {
			t.Fatal(err)
		}
		var m rawio.Message
		m.Header.Iov = &unix.Iovec{Base: &make([]byte, packets*size)[0]}
		m.Header.Iov.SetLen(packets * size)
		m.Header.SetIovlen(1)
		if packets > 1 {
			m.Header.Control = &segment[0]
			m.Header.SetControllen(len(segment))
		}
		a.sinks, a.connected, a.unaddressed = append(a.sinks, sink), append(a.connected, sender), append(a.unaddressed, m)
		name := &rawio.Sockaddr{4: 127, 7: 1}
		binary.NativeEndian.PutUint16(name[:], unix.AF_INET)
		binary.BigEndian.PutUint16(name[2:], uint16(address.(*unix.SockaddrInet4).Port))
		m.Header.Name, m.Header.Namelen = &name[0], unix.SizeofSockaddrInet4
		a.addressed = append(a.addressed, m)
	}
	return a
}

func (a *audience) sendMany(fd int) func(from int) error {
	return func(from int) error {
		_, err := rawio.SendMany(uintptr(fd), a.addressed[from:][:sendBatch])
		return err
	}
}

func (a *audience) sendConnected(from int) error {
	for i := from; i < from+sendBatch; i++ {
		if _, _, errno := unix.RawSyscall(unix.SYS_SENDMSG, uintptr(a.connected[i]), uintptr(unsafe.Pointer(&a.unaddressed[i].Header)), 0); errno != 0 {
			return errno
		}
	}
	return nil
}

// cost is this thread's CPU time per packet. send sends one batch, which begins at an index.
func (a *audience) cost(send func(from int) error) time.Duration {
	const frames = 10 // they fit a socket's default buffer
	var before, after unix.Timespec
	err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before)
	for i := range frames * len(a.sinks) / sendBatch {
		err = errors.Join(err, send(i*sendBatch%len(a.sinks)))
	}
	err = errors.Join(err, unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after))
	sent, received, buffer := frames*a.packets*len(a.sinks), 0, make([]byte, 1)
	for _, sink := range a.sinks {
		for n, _ := unix.Read(sink, buffer); n > 0; n, _ = unix.Read(sink, buffer) {
			received++
		}
	}
	if err != nil || received != sent {
		a.t.Errorf("%d of %d packets arrived: %v", received, sent, err)
	}
	return time.Duration((after.Nano() - before.Nano()) / int64(sent))
}

// costOnTwoCores sends to each audience from a core of its own, at the same time.
func costOnTwoCores(audiences [2]*audience, sockets [2]int) time.Duration {
	var costs [2]time.Duration
	var pinned, done sync.WaitGroup
	pinned.Add(len(audiences))
	for i, a := range audiences {
		done.Go(func() {
			runtime.LockOSThread() // the pinned thread ends with the goroutine
			cpu := only(i)
			if err := unix.SchedSetaffinity(0, &cpu); err != nil {
				a.t.Error(err)
			}
			pinned.Done()
			pinned.Wait()
			costs[i] = a.cost(a.sendMany(sockets[i]))
		})
	}
	done.Wait()
	return (costs[0] + costs[1]) / 2
}
