package rtmpin

import (
	"errors"
	"io"
	"net"
	"path"
	"slices"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/chunk"
	"github.com/bluenviron/gortmplib/pkg/message"
)

const (
	plainVersion  = 3 // RTMPE would cost a key exchange before authentication, and protects nothing
	handshakeSize = 1 + 2*1536
	maxCommand    = 2 << 10
	// maxOpening is how many bytes a client may send up to its stream key.
	maxOpening = 16 << 10
)

// errOpening replaces the library's errors, which quote commands and so may contain a stream key.
var errOpening = errors.New("no valid RTMP request to publish")

// opening is the connection as the library sees it: the handshake, and then only the commands.
type opening struct {
	io.Writer
	chunks    *chunkReader
	handshake int // bytes that are still to come
	command   []byte
}

// open reads up to the request to publish, and returns its stream key: the last segment of its path.
func open(conn net.Conn) (_ *Stream, key string, _ error) {
	limited := &io.LimitedReader{R: conn, N: maxOpening}
	chunks := newChunkReader(limited, maxCommand)
	if version, err := chunks.in.Peek(1); err != nil {
		return nil, "", err
	} else if version[0] != plainVersion {
		return nil, "", errOpening
	}
	server := &gortmplib.ServerConn{RW: &opening{Writer: conn, chunks: chunks, handshake: handshakeSize}}
	if server.Initialize() != nil || server.AcceptConn() != nil || !server.Publish {
		return nil, "", errOpening
	}
	return &Stream{conn: conn, limited: limited, chunks: chunks, server: server}, path.Base(server.URL.Path), nil
}

// Read returns no more than one command, so the library's buffer takes nothing beyond the last one.
func (o *opening) Read(b []byte) (int, error) {
	if o.handshake > 0 {
		b = b[:min(len(b), o.handshake)]
		if err := o.chunks.read(b); err != nil {
			return 0, err
		}
		o.handshake -= len(b)
		return len(b), nil
	}
	for len(o.command) == 0 {
		m, err := o.chunks.next()
		if err != nil {
			return 0, err
		}
		if m.kind == message.TypeCommandAMF0 {
			o.command = chunked(m)
		}
	}
	n := copy(b, o.command)
	o.command = o.command[n:]
	return n, nil
}

// chunked encodes a message for a reader that has the default chunk size.
func chunked(m rawMessage) (data []byte) {
	const id = 3
	for part := range slices.Chunk(m.body, defaultChunkSize) {
		var c chunk.Chunk = &chunk.Chunk3{ChunkStreamID: id, Body: part}
		if data == nil {
			c = &chunk.Chunk0{ChunkStreamID: id, Type: uint8(m.kind), BodyLen: uint32(len(m.body)), Body: part}
		}
		var header [12]byte // the longest without an extended timestamp
		size := c.MarshalHeaderTo(header[:], false)
		data = append(append(data, header[:size]...), part...)
	}
	return data
}
