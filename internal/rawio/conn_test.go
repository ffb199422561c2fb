package rawio

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"
)

type wrapper struct{ net.Conn }

func (w wrapper) NetConn() net.Conn { return w.Conn }

func enabledPair(t *testing.T) (server *Conn, client net.Conn) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if client, err = net.Dial("tcp", listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = accepted.Close() })
	server = &Conn{Conn: accepted}
	if Enable(wrapper{wrapper{server}}); server.reader == nil {
		t.Fatal("Enable has not found the connection")
	}
	return server, client
}

func TestConnWritesMoreThanTheBuffersHold(t *testing.T) {
	server, client := enabledPair(t)
	sent, written := make([]byte, 32<<20), make(chan error, 1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	go func() { _, _ = io.Copy(client, client) }()
	go func() {
		_, err := server.Write(sent)
		written <- err
	}()
	got := make([]byte, len(sent))
	if _, err := io.ReadFull(server, got); err != nil || <-written != nil || !bytes.Equal(got, sent) {
		t.Errorf("the echo differs: %v", err)
	}
}

func TestConnKeepsTheErrorsOfTCP(t *testing.T) {
	server, client := enabledPair(t)
	_ = server.SetDeadline(time.Now().Add(10 * time.Millisecond))
	if n, err := server.Write(make([]byte, 64<<20)); !errors.Is(err, os.ErrDeadlineExceeded) || n == 64<<20 {
		t.Errorf("a write that nobody reads: %d, %v", n, err)
	}
	if _, err := server.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a read after the deadline: %v", err)
	}
	_ = server.SetDeadline(time.Time{})
	_ = client.(*net.TCPConn).CloseWrite()
	if _, err := server.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("a read after the end: %v", err)
	}
	_ = server.Close()
	if _, err := server.Write([]byte("x")); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a write after Close: %v", err)
	}
}

func TestNoWriterBypassesTLS(t *testing.T) {
	server, _ := enabledPair(t)
	if Enable(wrapper{server}) == nil || Enable(wrapper{tls.Server(wrapper{server}, &tls.Config{})}) != nil {
		t.Error("want a Writer only without TLS")
	}
}
