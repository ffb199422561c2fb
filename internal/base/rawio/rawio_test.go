//go:build linux

package rawio

import (
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// TestRawIO reads and writes, and sees what there is not.
func TestRawIO(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	peer, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	with := func(call func(uintptr, []byte) (int, error), b []byte) (n int, err error) {
		if e := raw.Control(func(fd uintptr) { n, err = call(fd, b) }); e != nil {
			t.Fatal(e)
		}
		return n, err
	}
	b := make([]byte, 16)
	if n, err := with(Read, b); !errors.Is(err, syscall.EAGAIN) || n != 0 {
		t.Errorf("nothing there: read %d, %v", n, err)
	}
	if n, err := with(ReadTold, b); !errors.Is(err, syscall.EAGAIN) || n != 0 {
		t.Errorf("nothing there: read %d and told, %v", n, err)
	}
	if n, err := with(Write, []byte("hello")); n != 5 || err != nil {
		t.Errorf("wrote %d, %v", n, err)
	}
	if n, err := peer.Read(b); string(b[:n]) != "hello" || err != nil {
		t.Errorf("the peer read %q, %v", b[:n], err)
	}
	if _, err := peer.Write([]byte("there")); err != nil {
		t.Fatal(err)
	}
	if n, err := with(Read, b); string(b[:n]) != "there" || err != nil {
		t.Errorf("read %q, %v", b[:n], err)
	}
	if n, err := with(Read, nil); n != 0 || err != nil {
		t.Errorf("read %d into nothing, %v", n, err)
	}
	_ = peer.Close()
	n, err := with(Read, b)
	for ; errors.Is(err, syscall.EAGAIN); n, err = with(Read, b) {
		time.Sleep(time.Millisecond) // its end has not arrived
	}
	if n != 0 || err != nil {
		t.Errorf("after the end: read %d, %v", n, err)
	}
}

// TestMany sends several datagrams with one call and reads them with another.
func TestMany(t *testing.T) {
	conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	to := syscall.RawSockaddrInet4{Family: syscall.AF_INET, Addr: [4]byte{127, 0, 0, 1}}
	port := uint16(conn.LocalAddr().(*net.UDPAddr).Port)
	binary.BigEndian.PutUint16((*[2]byte)(unsafe.Pointer(&to.Port))[:], port)
	text := []byte("onetwothree")
	message := func(part []byte, control []byte) (m Message) {
		m.Header.Name, m.Header.Namelen = (*byte)(unsafe.Pointer(&to)), syscall.SizeofSockaddrInet4
		m.Header.Iov = &unix.Iovec{Base: &part[0]}
		m.Header.Iov.SetLen(len(part))
		m.Header.SetIovlen(1)
		if len(control) > 0 {
			m.Header.Control = &control[0]
			m.Header.SetControllen(len(control))
		}
		return m
	}
	out := []Message{message(text[:3], nil), message(text[3:], AppendSegment(nil, 3))}
	room := make([]byte, 100)
	in := make([]Message, 8)
	for i := range in {
		in[i].Header.Iov = &unix.Iovec{Base: &room[10*i]}
		in[i].Header.Iov.SetLen(10)
		in[i].Header.SetIovlen(1)
	}
	if err := raw.Control(func(fd uintptr) {
		if n, err := ReceiveMany(fd, in); n != 0 || !errors.Is(err, syscall.EAGAIN) {
			t.Errorf("nothing there: %d, %v", n, err)
		}
		if n, err := SendMany(fd, out); n != 2 || err != nil {
			t.Errorf("sent %d, %v", n, err)
		}
		n, err := ReceiveMany(fd, in)
		var got []string
		for i, m := range in[:n] {
			got = append(got, string(room[10*i:10*i+int(m.Size)]))
		}
		if want := []string{"one", "two", "thr", "ee"}; !slices.Equal(got, want) || err != nil {
			t.Errorf("%q, %v", got, err)
		}
	}); err != nil {
		t.Fatal(err)
	}
}
