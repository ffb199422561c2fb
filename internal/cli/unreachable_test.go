//go:build linux

package cli

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/epmd"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/node"
)

// blockedPort is a port on 127.0.0.2 that is as silent as behind a firewall: its
// backlog is full, so that the kernel drops whoever wants to connect.
func blockedPort(t *testing.T) int {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Close(fd) })
	port := testkit.FreePorts(t, 1)[0] // free on 127.0.0.1, too, where a tool starts its EPMD
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 2}}); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Listen(fd, 0); err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("tcp4", net.JoinHostPort("127.0.0.2", strconv.Itoa(port)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return port
}

// TestToolsSayWhatDoesNotAnswer: the address and the port, not that time is over. The
// tools need an EPMD on 127.0.0.1 and start one there, so the other host is 127.0.0.2.
func TestToolsSayWhatDoesNotAnswer(t *testing.T) {
	server := epmd.NewServer(epmd.ServerOptions{})
	if err := server.Listen(t.Context(), "127.0.0.2", 0); err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- server.Serve(context.Background()) }()
	t.Cleanup(func() {
		_ = server.Close()
		<-served
	})
	running, blocked := int(server.Port()), blockedPort(t)
	closed, err := strconv.Atoi(testkit.FreePortText(t))
	if err != nil {
		t.Fatal(err)
	}
	mapper.Register(t, running, "blocked", blocked)
	mapper.Register(t, running, "closed", closed)
	at := func(port int) string { return "127.0.0.2:" + strconv.Itoa(port) }
	for _, c := range []struct {
		epmd         int
		target, want string
	}{
		{running, "blocked@127.0.0.2", "No answer from " + at(blocked) + ". Is a firewall blocking it?"},
		{blocked, "f2@127.0.0.2", "No answer from " + at(blocked) + ". Is a firewall blocking it?"},
		{running, "closed@127.0.0.2", "Connection refused by " + at(closed) + ". Is the node still running"},
		{running, "f2@no-such-host.invalid", "The name no-such-host.invalid does not resolve."},
		{running, "f2@no-such-host", "The name no-such-host does not resolve."},
	} {
		l := toolLab{env: map[string]string{"ERL_EPMD_PORT": strconv.Itoa(c.epmd), "HOME": t.TempDir()}}
		for _, tool := range []string{"ping", "nodes"} {
			status, _, stderr := l.fjord(tool, "--timeout=1s", c.target)
			if status != exitFailure || !strings.HasPrefix(stderr, "fjord "+tool+": "+c.want) {
				t.Errorf("fjord %s %s: status %d, %s\nwant %s", tool, c.target, status, stderr, c.want)
			}
		}
	}
}

// TestRefusedByEPMD is apart since the EPMD that a tool starts answers on all of
// 127.0.0.0/8.
func TestRefusedByEPMD(t *testing.T) {
	server := mapper.Start(t)
	l := toolLab{port: int(server.Port())}
	n := l.start(t, node.Options{Name: "f1@127.0.0.1", LongNames: true})
	if err := server.Close(); err != nil {
		t.Fatal(err)
	}
	err := unreachable("127.0.0.1", n.Ping(t.Context(), "f2@127.0.0.1"))
	want := "Connection refused by 127.0.0.1:" + strconv.Itoa(l.port) + " (EPMD). Is a node running there"
	if err == nil || !strings.HasPrefix(err.Error(), want) || !errors.Is(err, node.ErrEPMDRefused) {
		t.Errorf("%v\nwant %s", err, want)
	}
}
