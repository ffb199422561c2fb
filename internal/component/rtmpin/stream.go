package rtmpin

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/message"
	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/media/ingest"
)

const (
	device ingest.Device = "encoder"

	silenceLimit = 10 * time.Second
	readBuffer   = 64 << 10
	// An encoder that reads a file at full speed is slowed down by TCP. A message costs its duration in
	// milliseconds, or its size in units of costBytes. That allows two tracks at twice their speed, and 130 Mbit/s.
	costRate, costBurst, costBytes = 4000, 20_000, 4096
)

// Stream is the connection of an encoder that has asked to publish. It is a component.Kind that runs once.
type Stream struct {
	conn        net.Conn
	limited     *io.LimitedReader
	chunks      *chunkReader
	server      *gortmplib.ServerConn
	transcoders *ffmpeg.Transcoders

	acknowledged uint32
}

// Check implements component.Kind.
func (*Stream) Check(component.Options) (map[string]any, error) { return map[string]any{}, nil }

// Run implements component.Kind. It returns nil when the encoder disconnects.
func (s *Stream) Run(ctx context.Context, seat *component.Seat, _ component.Options) error {
	defer run.OnDone(ctx, run.EndNode, func() { _ = s.conn.Close() })()
	t := &tracks{seat: seat, source: ingest.NewSource(device, seat, s.transcoders, func(err error) error { return err })}
	defer t.close()
	s.limited.N, s.chunks.limit, s.chunks.in = math.MaxInt64, accessunit.MaxUnitBytes, bufio.NewReaderSize(s.chunks.in, readBuffer)
	switch err := s.receive(ctx, t); {
	case ctx.Err() != nil, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET):
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("the encoder has sent no media for %v", silenceLimit)
	default:
		return err
	}
}

func (s *Stream) receive(ctx context.Context, t *tracks) error {
	_ = s.conn.SetDeadline(time.Now().Add(silenceLimit)) // it fails only if the connection is closed
	err := s.server.AcceptAction()
	pace, latest := rate.NewLimiter(costRate, costBurst), map[message.Type]uint32{}
	for err == nil {
		before := s.chunks.received
		var m rawMessage
		if m, err = s.chunks.next(); err != nil {
			break
		}
		cost := 1 + int(s.chunks.received-before)/costBytes
		if isMedia(m) {
			cost, latest[m.kind] = max(cost, min(1000, int(int32(m.timestamp-latest[m.kind])))), m.timestamp
			_ = s.conn.SetDeadline(time.Now().Add(silenceLimit))
			err = t.write(ctx, m)
		}
		err = cmp.Or(err, s.acknowledge(), pace.WaitN(ctx, min(cost, costBurst)))
	}
	return err
}

func (s *Stream) acknowledge() error {
	if r := s.chunks; r.window == 0 || r.received-s.acknowledged < r.window {
		return nil
	}
	s.acknowledged = s.chunks.received
	return s.server.Write(&message.Acknowledge{Value: s.acknowledged})
}

// refuse sends a reason, which ffmpeg and GStreamer print. The connection may have failed already.
func (s *Stream) refuse(reason error) {
	const statusChunks, firstStream = 5, 1 << 24 // the library writes the stream's id in the wrong byte order
	_ = s.conn.SetDeadline(time.Now().Add(time.Second))
	_ = s.server.Write(&message.CommandAMF0{ChunkStreamID: statusChunks, MessageStreamID: firstStream, Name: "onStatus", Arguments: []any{nil, amf0.Object{
		{Key: "level", Value: "error"}, {Key: "code", Value: "NetStream.Publish.Denied"}, {Key: "description", Value: fmt.Sprintf("%.200v", reason)},
	}}})
}
