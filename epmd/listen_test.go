package epmd

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/fjord-media/fjord/internal/testkit"
)

func TestFamilies(t *testing.T) {
	t.Parallel()
	tests := []struct{ list, want string }{
		{"", "0.0.0.0 ::"},
		{" ,, ", "0.0.0.0 ::"},
		{"127.0.0.1", "local 127.0.0.1 local ::1"},
		{"::1", "local 127.0.0.1 local ::1"},
		{"192.0.2.1", "127.0.0.1 192.0.2.1 local ::1"},
		{"192.0.2.1,2001:db8::1 192.0.2.1", "127.0.0.1 192.0.2.1 ::1 2001:db8::1"},
		{"127.0.0.2", "local 127.0.0.1 127.0.0.2 local ::1"},
		{"0.0.0.0", "0.0.0.0 local ::1"},
		{"::", "local 127.0.0.1 ::"},
		{"0.0.0.0, ::, 192.0.2.1", "0.0.0.0 ::"},
		{"::ffff:192.0.2.1", "127.0.0.1 192.0.2.1 local ::1"},
	}
	for _, tt := range tests {
		all, err := families(tt.list)
		if err != nil {
			t.Errorf("%q: %v", tt.list, err)
		}
		var got []string
		for _, f := range all {
			if f.local() {
				got = append(got, "local")
			}
			for _, addr := range f.single() {
				got = append(got, addr.String())
			}
		}
		if diff := cmp.Diff(tt.want, strings.Join(got, " ")); diff != "" {
			t.Errorf("%q: %s", tt.list, diff)
		}
	}
}

func TestFamiliesErrors(t *testing.T) {
	t.Parallel()
	many := func(n int) string {
		var list []string
		for i := range n {
			list = append(list, fmt.Sprintf("192.0.2.%d", i+1))
		}
		return strings.Join(list, ",")
	}
	if _, err := families(many(14)); err != nil {
		t.Errorf("16 sockets: %v", err)
	}
	for _, list := range []string{many(15), "localhost", "1.2.3", "192.0.2.1;192.0.2.2"} {
		if _, err := families(list); err == nil {
			t.Errorf("%q accepted", list)
		}
		if err := NewServer(ServerOptions{}).Listen(t.Context(), list, 0); err == nil {
			t.Errorf("listens on %q", list)
		}
	}
}

// TestListenInUse: one address in use is enough, and nothing stays open.
func TestListenInUse(t *testing.T) {
	t.Parallel()
	for _, taken := range []string{"127.0.0.1:0", "[::1]:0", "0.0.0.0:0"} {
		l, err := net.Listen("tcp", taken)
		if err != nil {
			t.Fatal(err)
		}
		port := uint16(l.Addr().(*net.TCPAddr).Port)
		for _, addresses := range []string{"", "127.0.0.1"} {
			server := NewServer(ServerOptions{})
			if err := server.Listen(t.Context(), addresses, port); !errors.Is(err, ErrInUse) {
				t.Errorf("%s taken, listen on %q: %v", taken, addresses, err)
			}
			server.Close()
		}
		l.Close()
	}
}

// TestListenLocal: a list of loopback addresses is for all programs of this
// host, wherever they look, though another one has the port at an address.
func TestListenLocal(t *testing.T) {
	t.Parallel()
	testkit.NeedLoopbackRange(t)
	hosts := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2"), netip.IPv6Loopback()}
	whole := append([]netip.Addr{netip.MustParseAddr("127.0.1.1"), netip.MustParseAddr("127.255.255.254")}, hosts...)
	other, err := net.Listen("tcp", fmt.Sprintf("127.0.0.9:%d", freePort(t)))
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	for _, tt := range []struct {
		port    uint16
		at      []netip.Addr
		partial bool
	}{
		{0, whole, false},
		{uint16(other.Addr().(*net.TCPAddr).Port), hosts, true},
	} {
		var log bytes.Buffer
		server := NewServer(ServerOptions{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		if err := server.Listen(t.Context(), "127.0.0.2", tt.port); err != nil {
			t.Fatal(err)
		}
		done := make(chan error, 1)
		go func() { done <- server.Serve(t.Context()) }()
		for _, host := range tt.at {
			if _, _, err := (&Client{Port: server.Port()}).Names(t.Context(), host); err != nil {
				t.Errorf("port %d: %v", tt.port, err)
			}
		}
		server.Close()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if told := strings.Contains(log.String(), partialText); told != tt.partial {
			t.Errorf("port %d: says that addresses are missing: %v\n%s", tt.port, told, &log)
		}
	}
}

// TestLacksFamily: a host without IPv6 is one to serve, too.
func TestLacksFamily(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]bool{
		syscall.EAFNOSUPPORT: true, syscall.EPROTONOSUPPORT: true, syscall.EADDRNOTAVAIL: false, ErrInUse: false, nil: false,
	} {
		if got := lacksFamily(err); got != want {
			t.Errorf("%v: %v", err, got)
		}
	}
}
