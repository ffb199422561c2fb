package sip

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"
)

func TestPacketsLeaveFromTheAdvertisedAddress(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux has all of 127.0.0.0/8")
	}
	a := &Agent{IP: "127.0.0.2", Logger: slog.New(slog.DiscardHandler)}
	far, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	if err := a.open(); err != nil {
		t.Fatal(err)
	}
	defer a.Close(context.Background())
	comesFrom := func(want string) netip.AddrPort {
		t.Helper()
		_ = far.SetReadDeadline(time.Now().Add(time.Minute))
		_, from, err := far.ReadFromUDPAddrPort(make([]byte, 1500))
		if err != nil || from.Addr().String() != want {
			t.Fatalf("a packet from %s, want %s: %v", from, want, err)
		}
		return from
	}
	_ = a.send(link{address: addressOf(far.LocalAddr())}, []byte("request"))
	port := comesFrom("127.0.0.2").Port()
	_, _ = far.WriteToUDPAddrPort([]byte(sampleHead+"\r\n"), netip.AddrPortFrom(netip.MustParseAddr("127.0.0.3"), port))
	comesFrom("127.0.0.3") // the response
}
