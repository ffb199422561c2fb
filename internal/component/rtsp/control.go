package rtsp

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/rawio"
)

const (
	maxLine      = 16 << 10 // bytes, and the size of the read buffer
	maxHeaders   = 128
	maxBody      = 128 << 10
	writeTimeout = 10 * time.Second
)

var errMessageSize = errors.New("the camera sent an RTSP message that is too large")

// control is the RTSP connection as the library reads it. The library ends a session at a request
// from the camera, at media that precedes PLAY and at a bare line feed, so control answers the
// first, drops the second and repairs the third. The library's timeouts end a read that blocks.
type control struct {
	net.Conn
	in      *bufio.Reader
	started *atomic.Bool
	message bytes.Reader // the rest of a response
	media   int          // bytes of an interleaved packet that are still in the reader
}

func newControl(conn net.Conn, started *atomic.Bool) *control {
	return &control{Conn: conn, in: bufio.NewReaderSize(rawio.NewReader(conn, time.Second), maxLine), started: started}
}

func (c *control) Read(b []byte) (int, error) {
	for c.media == 0 && c.message.Len() == 0 {
		if err := c.next(); err != nil {
			return 0, err
		}
	}
	if c.media == 0 {
		return c.message.Read(b)
	}
	n, err := c.in.Read(b[:min(len(b), c.media)])
	c.media -= n
	return n, err
}

// next reads the start of a packet or a whole message, or skips a byte that begins neither.
func (c *control) next() error {
	start, err := c.in.Peek(4)
	if err != nil {
		return err
	}
	switch {
	case start[0] == '$' && c.started.Load():
		c.media = 4 + int(binary.BigEndian.Uint16(start[2:]))
	case start[0] == '$':
		_, err = c.in.Discard(4 + int(binary.BigEndian.Uint16(start[2:])))
	case slices.Contains([]string{"RTSP", "OPTI", "GET_", "SET_", "ANNO", "REDI", "TEAR", "PLAY", "PING"}, string(start)):
		err = c.readMessage()
	default:
		_, err = c.in.Discard(1)
	}
	return err
}

func (c *control) line() (string, error) {
	line, err := c.in.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		err = errMessageSize
	}
	return strings.TrimSpace(string(line)), err
}

func (c *control) readMessage() error {
	first, err := c.line()
	words := strings.Fields(first)
	if err != nil || len(words) < 2 || !strings.Contains(first, "RTSP/") {
		return err
	}
	var headers, echoed strings.Builder
	size := 0
	for n := 0; ; n++ {
		line, err := c.line()
		if err != nil {
			return err
		}
		if line == "" {
			break
		}
		name, value, ok := strings.Cut(line, ":")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		switch {
		case n == maxHeaders || headers.Len() > maxBody:
			return errMessageSize
		case !ok || name == "" || value == "":
		case strings.EqualFold(name, "Content-Length"):
			size, _ = strconv.Atoi(value)
		case strings.EqualFold(name, "CSeq"), strings.EqualFold(name, "Session"):
			echoed.WriteString(name + ": " + value + "\r\n")
			fallthrough
		default:
			headers.WriteString(name + ": " + value + "\r\n")
		}
	}
	if size < 0 || size > maxBody {
		return errMessageSize
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(c.in, body); err != nil {
		return err
	}
	if !strings.HasPrefix(first, "RTSP/") {
		return c.answer(words[0], echoed.String())
	}
	c.message.Reset(fmt.Appendf(nil, "RTSP/1.0 %s\r\n%sContent-Length: %d\r\n\r\n%s", strings.Join(words[1:], " "), headers.String(), size, body))
	return nil
}

// answer responds to a request from the camera (RFC 2326 §10). One Write is atomic, so the
// response cannot interleave with a request of the library.
func (c *control) answer(method, headers string) error {
	status := "501 Not Implemented"
	switch method {
	case "TEARDOWN", "REDIRECT":
		return fmt.Errorf("the camera ended the session with %s", method)
	case "OPTIONS", "GET_PARAMETER", "SET_PARAMETER", "PING":
		status = "200 OK"
	}
	if err := c.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	_, err := c.Write([]byte("RTSP/1.0 " + status + "\r\n" + headers + "\r\n"))
	return err
}
