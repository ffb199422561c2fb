package store

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
)

func TestStorePausesAndItsConnectionsGoSilent(t *testing.T) {
	for _, protocol := range []string{"HTTP/1.1", "HTTP/2.0"} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := simnet.New(1, netem.Shape{})
				node, remote := network.AddHost(netip.MustParseAddr("192.0.2.1")), network.AddHost(netip.MustParseAddr("192.0.2.2"))
				listener, err := remote.NewProcess().Listen(t.Context(), nil, "tcp", "192.0.2.2:443")
				if err != nil {
					t.Fatal(err)
				}
				var clients sync.Map
				handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
					if r.Proto != protocol {
						t.Error(r.Proto)
					}
					clients.Store(netip.MustParseAddrPort(r.RemoteAddr), true)
					_, _ = io.Copy(io.Discard, r.Body)
				})
				server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}, EnableHTTP2: protocol == "HTTP/2.0"}
				server.StartTLS()
				defer server.Close()
				defer server.CloseClientConnections()

				original, process := http.DefaultTransport, node.NewProcess()
				defer func() { http.DefaultTransport = original }() //nolint:reassign // restores it
				http.DefaultTransport = &http.Transport{            //nolint:reassign // to reach the simulated network
					ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
					DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
						return process.Dial(ctx, &net.Dialer{}, network, address)
					},
				}
				defer process.Kill() // a connection that is silent, or not yet idle, would keep its reader
				b, err := openBucket(Target{Endpoint: server.URL, Region: "us-east-1", Bucket: "media", AccessKeyID: "id", SecretAccessKey: "secret"})
				if err != nil {
					t.Fatal(err)
				}
				put := func(b *bucket) error {
					_, err := b.put(t.Context(), "key", io.NewSectionReader(strings.NewReader("data"), 0, 4), Condition{}, &multipart{}, func() {})
					return err
				}

				node.StallLink(remote, 5*time.Second)
				var uploads sync.WaitGroup
				for range 2 { // with HTTP/1.1, they leave two idle connections
					own := *b // as each upload has
					uploads.Go(func() {
						if err := put(&own); err != nil {
							t.Errorf("after a pause: %v", err)
						}
					})
				}
				uploads.Wait()

				clients.Range(func(client, _ any) bool {
					remote.Drop(func(p simnet.Packet) bool { return p.From == client || p.To == client })
					return true
				})
				began := time.Now()
				if err := put(b); !errors.Is(err, errStalled) {
					t.Fatalf("on a silent connection: %v", err)
				}
				time.Sleep(firstBackoff)
				if err := put(b); err != nil || time.Since(began) > time.Minute {
					t.Errorf("the retry ends after %s with %v", time.Since(began), err)
				}
			})
		})
	}
}
