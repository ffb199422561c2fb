package rtsp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"github.com/bluenviron/gortsplib/v5"
	"github.com/bluenviron/gortsplib/v5/pkg/base"
	"github.com/bluenviron/gortsplib/v5/pkg/liberrors"
)

// udpBuffer holds a large keyframe, which a camera sends in one burst. The kernel caps it.
const udpBuffer = 4 << 20

// newClient configures the library for a session. Fjord handles authentication, redirects and
// the choice of the transport itself.
func (s *session) newClient() *gortsplib.Client {
	return &gortsplib.Client{
		Scheme: s.plan.uri.Scheme, Host: s.plan.uri.Host, UserAgent: "fjord", Protocol: &s.plan.protocol,
		AnyPortEnable: true, // cameras omit their ports, or send from others
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			return s.filter(new(net.Dialer).DialContext(ctx, network, address))
		},
		DialTLSContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			dialer := tls.Dialer{Config: tlsConfig(s.plan.uri.Hostname(), s.fingerprint)}
			return s.filter(dialer.DialContext(ctx, network, address))
		},
		ListenPacket: func(network, address string) (net.PacketConn, error) {
			conn, err := net.ListenPacket(network, address)
			if udp, ok := conn.(*net.UDPConn); ok {
				_ = udp.SetReadBuffer(udpBuffer) // the watchdog reports loss
			}
			return conn, err
		},
		OnRequest: func(r *base.Request) {
			s.request = r
			s.plan.login.sign(r)
			if r.Method == base.Play {
				s.started.Store(true)
			}
		},
		OnResponse:        s.inspect,
		OnTransportSwitch: func(error) {},  // not called, because Protocol is set
		OnPacketsLost:     func(uint64) {}, // the tracks check sequence numbers
		OnDecodeError: func(err error) {
			if errors.As(err, &liberrors.ErrClientRTPPacketTooBigUDP{}) {
				err = fmt.Errorf("%w: use TCP, or lower the camera's MTU", err)
			}
			s.tracks.Watchdog.Rejected(err)
		},
	}
}

func (s *session) filter(conn net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return newControl(conn, &s.started), nil
}

// inspect sees each response before the library does.
func (s *session) inspect(r *base.Response) {
	switch location := r.Header["Location"]; {
	case s.request == nil:
	case r.StatusCode == base.StatusUnauthorized:
		s.plan.login.challenge(r.Header["WWW-Authenticate"])
	case r.StatusCode >= base.StatusMovedPermanently && r.StatusCode < base.StatusBadRequest && len(location) > 0:
		s.location = location[0]
		delete(r.Header, "Location") // the library follows redirects without limit
	case s.request.Method == base.Options:
		r.StatusCode = base.StatusOK // a camera need not implement OPTIONS to play
	case s.request.Method == base.Describe && r.StatusCode == base.StatusOK:
		s.offer = readOffer(string(r.Body))
		repairDescription(r, s.offer)
	case s.request.Method == base.Setup && r.StatusCode == base.StatusOK:
		repairTransport(r, s.request.Header["Transport"][0])
	}
	s.request = nil // an unsolicited response must not change what the session is reading
	repairSession(r)
	delete(r.Header, "CSeq") // some cameras miscount, and only one request awaits a response
}
