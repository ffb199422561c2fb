package transport

import (
	"context"
	"net"
	"net/netip"
	"testing"

	"github.com/pion/dtls/v3"
)

// The client is the DTLS server, and prefers AES-CM as Chromium does.
func TestRequireGCMOverridesTheClientsPreference(t *testing.T) {
	profiles := []dtls.SRTPProtectionProfile{dtls.SRTP_AES128_CM_HMAC_SHA1_80, dtls.SRTP_AEAD_AES_128_GCM}
	for _, want := range profiles {
		s := listen(t, Options{ListenIP: netip.MustParseAddr("127.0.0.1")})
		c, err := s.NewSession("x", &echo{ready: make(chan struct{})})
		if err != nil {
			t.Fatal(err)
		}
		if want == dtls.SRTP_AEAD_AES_128_GCM {
			c.RequireGCM()
		}
		cert, print, err := newCertificate()
		if err != nil {
			t.Fatal(err)
		}
		local, err := c.Answer(Remote{Fragment: "frag", Password: "password", Fingerprint: print, Passive: true})
		if err != nil {
			t.Fatal(err)
		}
		conn, node := newWire(t, dialWire(t, s, "TURN over UDP")), net.UDPAddrFromAddrPort(s.Candidate())
		nominate(t, conn, node, local)
		client, err := dtls.ServerWithOptions(conn, node, dtls.WithCertificates(cert), dtls.WithSRTPProtectionProfiles(profiles...))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = client.Close() })
		ctx, cancel := context.WithTimeout(t.Context(), wireLimit)
		err = client.HandshakeContext(ctx)
		cancel()
		if got, _ := client.SelectedSRTPProtectionProfile(); err != nil || got != want {
			t.Errorf("profile %d, want %d: %v", got, want, err)
		}
	}
}
