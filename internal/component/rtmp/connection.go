package rtmp

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/bytecounter"
	"github.com/bluenviron/gortmplib/pkg/handshake"
	"github.com/bluenviron/gortmplib/pkg/message"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/base/tcpoption"
)

const (
	connectLimit = 10 * time.Second
	writeLimit   = 10 * time.Second
	// ackTimeout ends a connection that drops everything. At a low bitrate, the socket's buffer would
	// take minutes to fill, and writeLimit applies only then.
	ackTimeout = 20 * time.Second
	// unpublishLimit is how long a stalled server may delay the end of a stream.
	unpublishLimit = 500 * time.Millisecond
	// maxReceived bounds the bytes between two valid messages of the server, which has only short ones.
	maxReceived = 64 << 10
	// firstStream is the message stream 1 in RTMP's byte order. gortmplib's Writer uses no other.
	firstStream = 0x1000000
)

var (
	errClosed = errors.New("the server has closed the connection; it may have refused the stream key")
	errSilent = fmt.Errorf("the server has acknowledged no data for %v", ackTimeout)
)

// connection is a gortmplib.Conn that publishes. It replaces gortmplib.Client, which gives up at a
// command that it cannot decode, such as the onFCPublish of ffmpeg.
type connection struct {
	socket  net.Conn
	raw     net.Conn // the socket without its TLS
	counted *bytecounter.ReadWriter
	budget  receiveBudget
	reader  *message.Reader

	mu     sync.Mutex // the reader writes too
	writer *message.Writer
}

// receiveBudget keeps its first error, so that the caller can distinguish a failed socket from an invalid message.
type receiveBudget struct {
	io.LimitedReader
	err error
}

func (b *receiveBudget) Read(p []byte) (n int, err error) {
	n, err = b.LimitedReader.Read(p)
	b.err = cmp.Or(b.err, err)
	return n, err
}

// dial returns when the server has accepted the stream.
func dial(ctx context.Context, a address, allow addressrule.Rule) (_ *connection, err error) {
	ctx, cancel := context.WithTimeout(ctx, connectLimit)
	defer cancel()
	c, dialer := &connection{}, &net.Dialer{Control: allow.Control(a.url.Hostname(), "FJ_RTMP_ALLOW")}
	if a.url.Scheme == "rtmps" {
		c.socket, err = (&tls.Dialer{NetDialer: dialer}).DialContext(ctx, "tcp", net.JoinHostPort(a.url.Hostname(), cmp.Or(a.url.Port(), "443")))
	} else {
		c.socket, err = dialer.DialContext(ctx, "tcp", net.JoinHostPort(a.url.Hostname(), cmp.Or(a.url.Port(), "1935")))
	}
	if err != nil {
		return nil, err
	}
	c.raw = c.socket
	secured, ok := c.socket.(*tls.Conn)
	if ok {
		c.raw = secured.NetConn()
	}
	tcpoption.LimitUnacknowledged(c.raw, ackTimeout)
	defer run.OnDone(ctx, run.EndNode, c.close)()
	if err = c.begin(a); err == nil {
		return c, nil
	}
	if c.close(); ctx.Err() != nil {
		err = errors.New("the server does not respond as an RTMP server")
	}
	return nil, err
}

func (c *connection) close() { _ = c.socket.Close() }

// unpublish notifies the server that the stream has ended, and closes the connection.
func (c *connection) unpublish(a address) {
	defer run.Timer(unpublishLimit, run.EndNode, c.close).Stop()
	c.mu.Lock() // no media follows the commands
	defer c.mu.Unlock()
	defer c.close()
	_ = c.socket.SetWriteDeadline(time.Time{})
	if c.writer.Write(command(6, "FCUnpublish", nil, a.name)) == nil {
		_ = c.writer.Write(command(7, "deleteStream", nil, float64(1))) // closing ends the stream too
	}
}

func command(id int, name string, arguments ...any) *message.CommandAMF0 {
	return &message.CommandAMF0{ChunkStreamID: 3, CommandID: id, Name: name, Arguments: arguments}
}

func (c *connection) begin(a address) error {
	c.budget.LimitedReader = io.LimitedReader{R: c.socket, N: maxReceived}
	c.counted = bytecounter.NewReadWriter(struct {
		io.Reader
		io.Writer
	}{bufio.NewReader(&c.budget), c.socket})
	if _, _, err := handshake.DoClient(c.counted, false, false); err != nil {
		return fmt.Errorf("the RTMP handshake has failed: %w", err)
	}
	acknowledge := func(count uint32) error { return c.Write(&message.Acknowledge{Value: count}) }
	c.writer = &message.Writer{BW: c.counted, BCW: c.counted.Writer}
	c.reader = &message.Reader{BR: c.counted, BCR: c.counted.Reader, OnAckNeeded: acknowledge}
	c.writer.Initialize()
	c.reader.Initialize()

	publish := command(5, "publish", nil, a.name, "live")
	publish.ChunkStreamID, publish.MessageStreamID = 4, firstStream
	for _, step := range [][]*message.CommandAMF0{
		{command(1, "connect", amf0.Object{
			{Key: "app", Value: a.application}, {Key: "type", Value: "nonprivate"}, {Key: "flashVer", Value: "FMLE/3.0 (compatible; Fjord)"},
			{Key: "tcUrl", Value: a.url.Scheme + "://" + a.url.Host + "/" + a.application},
		})},
		{command(2, "releaseStream", nil, a.name), command(3, "FCPublish", nil, a.name), command(4, "createStream", nil)},
		{publish},
	} {
		if err := c.call(step); err != nil {
			return err
		}
	}
	return c.Write(&message.SetChunkSize{Value: 4096})
}

// call waits for the response to the last command. Servers treat the others as they like.
func (c *connection) call(commands []*message.CommandAMF0) error {
	for _, m := range commands {
		if err := c.Write(m); err != nil {
			return err
		}
	}
	for last := commands[len(commands)-1]; ; {
		m, err := c.Read()
		if err != nil {
			return err
		}
		response, _ := m.(*message.CommandAMF0)
		switch {
		case response == nil:
		case response.CommandID == last.CommandID && response.Name == "_error":
			return refusal(response)
		case response.CommandID == last.CommandID && response.Name == "_result", response.Name == "onStatus" && last.Name == "publish":
			return nil
		}
	}
}

func statusOf(m *message.CommandAMF0) (status amf0.Object) {
	for _, argument := range m.Arguments {
		if object, ok := argument.(amf0.Object); ok {
			status = object
		}
	}
	return status
}

func refusal(m *message.CommandAMF0) error {
	code, _ := statusOf(m).GetString("code")
	description, _ := statusOf(m).GetString("description")
	return fmt.Errorf("the server has refused the stream: %s %s", code, description)
}

// Read implements gortmplib.Conn. It responds to pings, and returns an error status as an error.
func (c *connection) Read() (message.Message, error) {
	for {
		m, err := c.reader.Read()
		switch {
		case err != nil && c.budget.N == 0:
			return nil, errors.New("the server sends invalid RTMP")
		case err != nil && errors.Is(c.budget.err, syscall.ETIMEDOUT):
			return nil, errSilent
		case err != nil && c.budget.err != nil:
			return nil, errClosed
		case err != nil: // a message that the library does not know; each attempt uses up some of the budget
			c.budget.N = max(c.budget.N-1024, 0)
			continue
		}
		c.budget.N = maxReceived
		switch m := m.(type) {
		case *message.UserControlPingRequest:
			err = c.Write(&message.UserControlPingResponse{ServerTime: m.ServerTime})
		case *message.CommandAMF0:
			if level, _ := statusOf(m).GetString("level"); m.Name == "onStatus" && level == "error" {
				err = refusal(m)
			}
		}
		return m, err
	}
}

// Write implements gortmplib.Conn.
func (c *connection) Write(m message.Message) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	_ = c.socket.SetWriteDeadline(time.Now().Add(writeLimit)) // a closed socket fails the write
	return c.writer.Write(m)
}

// BytesReceived implements gortmplib.Conn.
func (c *connection) BytesReceived() uint64 { return c.counted.Reader.Count() }

// BytesSent implements gortmplib.Conn.
func (c *connection) BytesSent() uint64 { return c.counted.Writer.Count() }
