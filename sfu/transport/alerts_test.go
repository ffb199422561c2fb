package transport

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"testing"

	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/protocol"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu/internal/dtlsrecord"
)

// The test writes and reads the client's alerts itself, because Pion does not wait for a response.
func TestCloseNotifyGetsAResponse(t *testing.T) {
	for _, keeps := range []bool{false, true} {
		s, h := listen(t, Options{ListenIP: netip.MustParseAddr("127.0.0.1")}), &echo{ready: make(chan struct{})}
		c, err := s.NewSession("x", h)
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		if must(err); keeps {
			c.KeepDTLS()
		}
		cert, print, err := newCertificate()
		must(err)
		local, err := c.Answer(Remote{Fragment: "frag", Password: "password", Fingerprint: print})
		must(err)
		conn, node := newWire(t, loopbackUDP(t)), net.UDPAddrFromAddrPort(s.Candidate())
		nominate(t, conn, node, local)
		tap := &alertTap{PacketConn: conn, alerts: make(chan []byte, 4)}
		client, err := dtls.ClientWithOptions(tap, node, dtls.WithCertificates(cert), dtls.WithInsecureSkipVerify(true), dtls.WithSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM))
		must(err)
		t.Cleanup(func() { _ = client.Close() })
		ctx, cancel := context.WithTimeout(t.Context(), wireLimit)
		must(client.HandshakeContext(ctx))
		cancel()
		<-h.ready
		var closed atomic.Bool
		if c.dtls.finish(); keeps {
			c.Records().OnClose(func() { closed.Store(true) })
			c.Records().Listen(func([]byte) { t.Error("an alert is taken for data") })
		}

		state, _ := client.ConnectionState()
		keys, err := dtlsrecord.Derive(&state)
		must(err)
		var layer dtlsrecord.Layer
		must(layer.Start(keys))
		damaged := layer.Seal(nil, protocol.ContentTypeAlert, closeNotifyAlert)
		damaged[len(damaged)-1]++
		_, err = conn.WriteTo(damaged, node)
		must(err)
		if nominate(t, conn, node, local); len(tap.alerts) > 0 || closed.Load() {
			t.Error("a damaged alert has closed DTLS")
		}
		_, err = conn.WriteTo(layer.Seal(nil, protocol.ContentTypeAlert, closeNotifyAlert), node)
		must(err)
		if payload, _ := layer.Open(wait.Receive(t, "the response", tap.alerts)); string(payload) != string(closeNotifyAlert) {
			t.Errorf("the response is %x", payload)
		}
		wait.For(t, "the owner of the records learns of it", func() bool { return closed.Load() == keeps })
	}
}

// alertTap keeps the alerts that arrive from its reader.
type alertTap struct {
	net.PacketConn
	alerts chan []byte
}

func (a *alertTap) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := a.PacketConn.ReadFrom(b)
		if err != nil || !isAlert(b) {
			return n, from, err
		}
		a.alerts <- append([]byte(nil), b[:n]...)
	}
}
