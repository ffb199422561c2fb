package sip

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	connectTimeout = 10 * time.Second
	writeTimeout   = 10 * time.Second
	// pingGap separates two pongs, which have one line break each, from the two line breaks of a ping.
	pingGap = time.Second
	// maxStreamPart limits the headers of a message on a stream, and also its body.
	maxStreamPart = 16 << 10
)

var (
	errMessageSize = errors.New("the provider's message is too large")
	contentLength  = regexp.MustCompile(`(?im)^(?:content-length|l)[ \t]*:\s*(\d+)`)
)

// stream is a TCP or TLS connection to a provider.
type stream struct {
	conn  net.Conn
	raw   net.Conn        // below TLS
	ctx   context.Context // done when it is closed
	close context.CancelCauseFunc
	local atomic.Pointer[string] // host and port, as the provider sees them

	opened     time.Time     // of a connection that this node has opened
	arrivals   atomic.Uint32 // messages, and line breaks between them
	lineBreaks atomic.Uint32
	pongs      atomic.Bool // the far end has answered a ping

	// Of a connection that the far end has opened.
	idle  *time.Timer
	calls atomic.Int32
}

// openStream connects within ctx. The stream stays open until it fails or lifetime is done.
func (a *Agent) openStream(ctx, lifetime context.Context, to hop, fingerprint string) (*stream, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	raw, err := a.dial(ctx, "tcp4", to.address.String())
	if err != nil {
		return nil, err
	}
	s := &stream{conn: raw, raw: raw}
	if to.transport == overTLS {
		secured := tls.Client(raw, tlsConfig(to.domain, fingerprint))
		if err := secured.HandshakeContext(ctx); err != nil {
			_ = raw.Close()
			return nil, fmt.Errorf("TLS with %s: %w", to.address, err)
		}
		s.conn = secured
	}
	_, port, _ := net.SplitHostPort(raw.LocalAddr().String())
	s.local.Store(new(net.JoinHostPort(a.IP, port)))
	s.opened = time.Now()
	s.ctx, s.close = context.WithCancelCause(lifetime)
	run.OnDone(s.ctx, run.EndNode, func() { _ = raw.Close() })
	a.tasks.GoOwned("stream", s.close, func(context.Context) error {
		err := s.read(func(data []byte) { a.receive(data, link{hop: to, stream: s}) })
		s.close(fmt.Errorf("the connection to %s has closed: %w", to.address, err))
		return nil
	})
	a.keepAlive(link{hop: to, stream: s})
	return s, nil
}

func (s *stream) accepted() bool { return s.idle != nil }

// probed follows a ping or an OPTIONS request, with which a provider keeps its connection between calls.
func (s *stream) probed() {
	if s.accepted() {
		s.idle.Reset(streamIdle)
	}
}

// tlsConfig verifies the server by the system's authorities, or by a fingerprint if there is one.
func tlsConfig(domain, fingerprint string) *tls.Config {
	config := &tls.Config{ServerName: domain, MinVersion: tls.VersionTLS12}
	if fingerprint != "" {
		config.InsecureSkipVerify = true //nolint:gosec // VerifyConnection checks the certificate
		config.VerifyConnection = func(state tls.ConnectionState) error {
			if sum := sha256.Sum256(state.PeerCertificates[0].Raw); hex.EncodeToString(sum[:]) != fingerprint {
				return fmt.Errorf("the certificate has the fingerprint %x", sum)
			}
			return nil
		}
	}
	return config
}

func (s *stream) write(data []byte) error {
	_ = s.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
	_, err := s.conn.Write(data)
	if err != nil {
		s.close(err)
	}
	return err
}

// read has no deadline between messages: keep-alives detect a dead connection.
func (s *stream) read(receive func([]byte)) error {
	r := bufio.NewReaderSize(s.conn, maxStreamPart)
	var lineBreak time.Time // of one that may begin a ping
	for {
		_ = s.conn.SetReadDeadline(time.Time{})
		b, err := r.ReadByte()
		if err != nil {
			return err
		}
		if b == '\r' {
			continue
		}
		s.arrivals.Add(1)
		if b == '\n' {
			s.lineBreaks.Add(1)
		}
		if b == '\n' && time.Since(lineBreak) > pingGap {
			lineBreak = time.Now()
			continue
		}
		lineBreak = time.Time{}
		if b == '\n' {
			s.probed()
			_ = s.write([]byte("\r\n")) // a failure closes the stream
			continue
		}
		_ = r.UnreadByte()
		_ = s.conn.SetReadDeadline(time.Now().Add(transactionTimeout))
		data, err := readMessage(r)
		if err != nil {
			return err
		}
		receive(data)
	}
}

// readMessage returns the bytes of one message (RFC 3261 §18.3).
func readMessage(r *bufio.Reader) (data []byte, err error) {
	for !bytes.HasSuffix(data, []byte("\r\n\r\n")) {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return nil, err
		}
		if len(data)+len(line) > maxStreamPart {
			return nil, errMessageSize
		}
		data = append(data, line...)
	}
	size := 0
	if found := contentLength.FindSubmatch(data); found != nil {
		if size, err = strconv.Atoi(string(found[1])); err != nil || size > maxStreamPart {
			return nil, errMessageSize
		}
	}
	data = append(data, make([]byte, size)...)
	_, err = io.ReadFull(r, data[len(data)-size:])
	return data, err
}

// learnAddress takes the connection's address behind a NAT from a response (RFC 3581).
func (s *stream) learnAddress(via *sip.ViaHeader) {
	address, err := observedAddress(via)
	if err == nil && !s.accepted() {
		s.local.Store(new(address.String()))
	}
}
