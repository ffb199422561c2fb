//go:build bench && linux

package bench

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"fmt"
	"net"
	"runtime"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/base/rawio"
)

// TestBenchCeiling: what a packet costs that is only encrypted and sent, a frame of four
// to each of eighty sockets, with as few system calls as possible. No server does less.
func TestBenchCeiling(t *testing.T) {
	const sinks, frame, size, batch = 80, 4, 1076, 40
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	block, err := aes.NewCipher(make([]byte, 16))
	if err != nil {
		t.Fatal(err)
	}
	seal, err := cipher.NewGCM(block)
	if err != nil {
		t.Fatal(err)
	}
	messages, parts := make([]rawio.Message, sinks), make([]unix.Iovec, sinks)
	memory, names := make([]byte, sinks*frame*size), make([]syscall.RawSockaddrInet4, sinks)
	segment := rawio.AppendSegment(nil, size)
	for i := range sinks {
		sink, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		defer sink.Close()
		go func() {
			for b := make([]byte, 2000); ; {
				if _, err := sink.Read(b); err != nil {
					return
				}
			}
		}()
		names[i] = syscall.RawSockaddrInet4{Family: syscall.AF_INET, Addr: [4]byte{127, 0, 0, 1}}
		binary.BigEndian.PutUint16((*[2]byte)(unsafe.Pointer(&names[i].Port))[:], uint16(sink.LocalAddr().(*net.UDPAddr).Port))
		parts[i].Base = &memory[i*frame*size]
		parts[i].SetLen(frame * size)
		h := &messages[i].Header
		h.Name, h.Namelen = (*byte)(unsafe.Pointer(&names[i])), syscall.SizeofSockaddrInet4
		h.Iov, h.Control = &parts[i], &segment[0]
		h.SetIovlen(1)
		h.SetControllen(len(segment))
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	nonce, packets := make([]byte, 12), 0
	before, end := threadTime(t), time.Now().Add(3*time.Second)
	for time.Now().Before(end) {
		for from := 0; from < len(memory); from += size {
			seal.Seal(memory[from+12:from+12], nonce, memory[from+12:from+size-16], memory[from:from+12])
			packets++
		}
		for from := 0; from < sinks; from += batch {
			if err := raw.Write(func(fd uintptr) bool {
				_, err := rawio.SendMany(fd, messages[from:from+batch])
				return err != syscall.EAGAIN
			}); err != nil {
				t.Fatal(err)
			}
		}
	}
	row("a packet that is only encrypted and sent", fmt.Sprintf("%.1f µs", float64((threadTime(t)-before).Microseconds())/float64(packets)), "the limit of this machine")
}

// threadTime is the processor time of this thread.
func threadTime(t *testing.T) time.Duration {
	t.Helper()
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_THREAD, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
