// Package rtmpin receives the streams of RTMP encoders, and publishes them in rooms.
package rtmpin

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
)

const (
	// maxPending is how many connections may be unauthenticated, each for openingLimit.
	// Together they hold at most 100 MB.
	maxPending   = 256
	openingLimit = 10 * time.Second
	acceptRetry  = 100 * time.Millisecond
)

// Publisher runs a stream in its room, and returns when it has ended.
type Publisher func(context.Context, *Stream) error

// Server serves one listener. Encoders and the log get the texts of its functions' errors.
type Server struct {
	// Authenticate reserves nothing for an invalid key.
	Authenticate func(ctx context.Context, key string) (Publisher, error)
	Transcoders  *ffmpeg.Transcoders
	Logger       *slog.Logger

	warnings *logx.Repeats

	mu      sync.Mutex
	pending []pendingConn // the oldest first
}

type pendingConn struct {
	net.Conn
	from netip.Prefix
}

// Serve closes the listener when ctx is done, and returns when all streams have ended.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	s.warnings = logx.NewRepeats(s.Logger)
	group := run.NewGroup(ctx, "rtmp", s.Logger)
	defer run.OnDone(ctx, run.EndNode, func() { _ = l.Close() })()
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) || err != nil && ctx.Err() != nil {
			return group.Wait(context.WithoutCancel(ctx))
		}
		if err != nil {
			s.warnings.Log(slog.LevelWarn, "accept", "Cannot accept an RTMP connection", "reason", err)
			time.Sleep(acceptRetry)
			continue
		}
		s.add(conn)
		if !group.GoOwned("connection", nil, func(ctx context.Context) error { s.serve(ctx, conn); return nil }) {
			_ = conn.Close()
		}
	}
}

// add makes room by closing the oldest connection of the address that has the most. Refusing the new
// one would let a single client lock out all encoders.
func (s *Server) add(conn net.Conn) {
	address, _ := netip.ParseAddrPort(conn.RemoteAddr().String())
	ip := address.Addr().Unmap()
	from, _ := ip.Prefix(min(ip.BitLen(), 64))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending = append(s.pending, pendingConn{conn, from}); len(s.pending) <= maxPending {
		return
	}
	counts, most := map[netip.Prefix]int{}, 0
	for _, p := range s.pending {
		counts[p.from]++
		most = max(most, counts[p.from])
	}
	i := slices.IndexFunc(s.pending, func(p pendingConn) bool { return counts[p.from] == most })
	s.warnings.Log(slog.LevelWarn, "pending", "Too many RTMP connections are unauthenticated. Closing the oldest of the address with the most.",
		"limit", maxPending, "remote", s.pending[i].RemoteAddr().String())
	_ = s.pending[i].Close()
	s.pending = slices.Delete(s.pending, i, i+1)
}

func (s *Server) remove(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending = slices.DeleteFunc(s.pending, func(p pendingConn) bool { return p.Conn == conn })
}

func (s *Server) serve(ctx context.Context, conn net.Conn) {
	defer func() { _ = conn.Close() }()
	defer run.OnDone(ctx, run.EndNode, func() { _ = conn.Close() })()
	stream, publish, err := s.authenticate(ctx, conn)
	if err == nil {
		stream.transcoders = s.Transcoders
		err = publish(ctx, stream)
	}
	if err == nil || errors.Is(err, io.EOF) || ctx.Err() != nil { // port checks send nothing
		return
	}
	if stream == nil {
		s.Logger.Debug("closed an RTMP connection", "reason", err, "remote", conn.RemoteAddr().String())
		return
	}
	s.warnings.Log(slog.LevelWarn, err.Error(), "refused or ended an RTMP stream", "reason", err, "remote", conn.RemoteAddr().String())
	stream.refuse(err)
}

func (s *Server) authenticate(ctx context.Context, conn net.Conn) (*Stream, Publisher, error) {
	defer s.remove(conn)
	deadline := time.Now().Add(openingLimit)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	_ = conn.SetDeadline(deadline) // it fails only if the connection is closed
	stream, key, err := open(conn)
	if err != nil {
		return nil, nil, err
	}
	publish, err := s.Authenticate(ctx, key)
	return stream, publish, err
}
