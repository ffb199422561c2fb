package webhook

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
)

func TestReceiverPausesAndItsConnectionGoesSilent(t *testing.T) {
	for _, protocol := range []string{"HTTP/1.1", "HTTP/2.0"} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := simnet.New(1, netem.Shape{})
				node, backend := network.AddHost(netip.MustParseAddr("192.0.2.1")), network.AddHost(netip.MustParseAddr("192.0.2.2"))
				listener, err := backend.NewProcess().Listen(t.Context(), nil, "tcp", "192.0.2.2:443")
				if err != nil {
					t.Fatal(err)
				}
				requests := make(chan *http.Request, 10)
				handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { requests <- r })
				server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}, EnableHTTP2: protocol == "HTTP/2.0"}
				server.StartTLS()
				defer server.Close()
				defer server.CloseClientConnections()

				w := New(machine.With(t.Context(), node.NewProcess()), Options{})
				defer func() { _ = w.Close(context.Background(), 0) }()
				w.client.direct.TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
				deliver := func(limit time.Duration) netip.AddrPort {
					t.Helper()
					w.Deliver(server.URL, room.PeerAdded{ID: "r", Peer: "p"})
					time.Sleep(limit)
					if len(requests) != 1 {
						t.Fatalf("%d requests after %s", len(requests), limit)
					}
					r := <-requests
					if r.Proto != protocol {
						t.Fatal(r.Proto)
					}
					return netip.MustParseAddrPort(r.RemoteAddr)
				}
				first := deliver(time.Second)
				node.StallLink(backend, 5*time.Second)
				if deliver(6*time.Second) != first {
					t.Error("a pause has ended the connection")
				}
				backend.Drop(func(p simnet.Packet) bool { return p.From == first || p.To == first })
				deliver(time.Minute)
			})
		})
	}
}
