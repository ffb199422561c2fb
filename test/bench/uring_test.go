//go:build bench && linux

package bench

import (
	"sync/atomic"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/base/rawio"
)

// From linux/io_uring.h.
const (
	ringSingleIssuer, ringDeferTaskRun, ringNoSQArray = 1 << 12, 1 << 13, 1 << 16
	ringEntriesOffset                                 = 0x10000000
	ringSendMsg, ringSkipSuccess                      = 9, 1 << 6
)

// ringParams is struct io_uring_params.
type ringParams struct {
	sqEntries, _, flags uint32
	_                   [8]uint32
	sqTail              uint32 // an offset in the ring
	_                   [18]uint32
}

// ringEntry is struct io_uring_sqe.
type ringEntry struct {
	opcode, flags    uint8
	_                uint16
	fd               int32
	_, address       uint64
	length, msgFlags uint32
	_                [4]uint64
}

// ring is an io_uring that only sends. It takes Linux 6.6.
type ring struct {
	fd      uintptr
	tail    *atomic.Uint32
	entries []ringEntry
}

func newRing(t *testing.T) *ring {
	p := ringParams{flags: ringSingleIssuer | ringDeferTaskRun | ringNoSQArray}
	fd, _, errno := unix.Syscall(unix.SYS_IO_URING_SETUP, sendBatch, uintptr(unsafe.Pointer(&p)), 0)
	if errno != 0 {
		t.Skip("io_uring is not available:", errno)
	}
	t.Cleanup(func() { _ = unix.Close(int(fd)) })
	mapped := func(offset int64, size uint32) []byte {
		b, err := unix.Mmap(int(fd), offset, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = unix.Munmap(b) })
		return b
	}
	header, entries := mapped(0, p.sqTail+4), mapped(ringEntriesOffset, p.sqEntries*uint32(unsafe.Sizeof(ringEntry{})))
	return &ring{fd, (*atomic.Uint32)(unsafe.Pointer(&header[p.sqTail])), unsafe.Slice((*ringEntry)(unsafe.Pointer(&entries[0])), p.sqEntries)}
}

// send sends one message on each socket with one system call. It reads no completions, so the
// caller must count what arrives.
func (r *ring) send(sockets []int, messages []rawio.Message) error {
	tail := int(r.tail.Load())
	for i, fd := range sockets {
		r.entries[(tail+i)%len(r.entries)] = ringEntry{
			opcode: ringSendMsg, flags: ringSkipSuccess, fd: int32(fd),
			address: uint64(uintptr(unsafe.Pointer(&messages[i].Header))), length: 1, msgFlags: unix.MSG_DONTWAIT,
		}
	}
	r.tail.Add(uint32(len(sockets)))
	if _, _, errno := unix.RawSyscall6(unix.SYS_IO_URING_ENTER, r.fd, uintptr(len(sockets)), 0, 0, 0, 0); errno != 0 {
		return errno
	}
	return nil
}
