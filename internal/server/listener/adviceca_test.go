package listener

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/config"
)

func TestAdviceNamesThePortsOfTheCA(t *testing.T) {
	taken, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	at := taken.Addr().(*net.TCPAddr).AddrPort()
	for _, acme := range []config.ACME{{}, {Directory: "https://ca.example.com"}} {
		_, err := Open(t.Context(), config.Config{IP: at.Addr(), Port: int(at.Port()), ACME: acme}, slog.New(slog.DiscardHandler))
		if !errors.Is(err, syscall.EADDRINUSE) || strings.Contains(err.Error(), "port 443 or 80") != acme.Used() {
			t.Errorf("with ACME %t: %v", acme.Used(), err)
		}
	}
}
