package rtmpin

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/bluenviron/gortmplib/pkg/message"
)

// The library allocates up to 10 MB for the header of a chunk, on each of 62 chunk streams, and parses
// AMF of that size recursively. So Fjord assembles the messages, and passes only small commands on.

const (
	defaultChunkSize = 128
	maxChunkStreams  = 16
	extendedMark     = 0xffffff // in place of a timestamp that follows the header
)

// rawMessage is an RTMP message. Its timestamp is in milliseconds.
type rawMessage struct {
	kind      message.Type
	timestamp uint32
	body      []byte
}

// chunkStream has what later chunks omit from their headers, and the unfinished message.
type chunkStream struct {
	rawMessage
	size     int
	delta    uint32
	extended bool
}

// chunkReader assembles messages (RTMP 1.0 §5.3).
type chunkReader struct {
	in *bufio.Reader
	// limit bounds the sum of the sizes that the unfinished messages declare.
	limit, reserved int
	chunkSize       int
	streams         map[int]*chunkStream
	received        uint32 // bytes, which wrap around as in acknowledgements
	window          uint32 // after how many the client expects one; 0: never
	scratch         [11]byte
}

func newChunkReader(in io.Reader, limit int) *chunkReader {
	return &chunkReader{in: bufio.NewReader(in), limit: limit, chunkSize: defaultChunkSize, streams: map[int]*chunkStream{}}
}

// next returns a message, whose body the caller may keep.
func (r *chunkReader) next() (rawMessage, error) {
	for {
		s, err := r.header()
		if err != nil {
			return rawMessage{}, err
		}
		have := len(s.body)
		s.body = s.body[:min(s.size, have+r.chunkSize)]
		if err := r.read(s.body[have:]); err != nil {
			return rawMessage{}, err
		}
		if len(s.body) == s.size {
			m := s.rawMessage
			r.release(s)
			return m, r.control(m)
		}
	}
}

func (r *chunkReader) read(b []byte) error {
	n, err := io.ReadFull(r.in, b)
	r.received += uint32(n)
	return err
}

func (r *chunkReader) release(s *chunkStream) {
	r.reserved -= cap(s.body)
	s.body = nil
}

// basicHeader returns the format of the header that follows.
func (r *chunkReader) basicHeader() (format byte, _ *chunkStream, err error) {
	b := r.scratch[:3]
	if err = r.read(b[:1]); err != nil {
		return 0, nil, err
	}
	format, id := b[0]>>6, int(b[0]&0x3f)
	if id < 2 { // one or two more bytes have the id
		b[2] = 0
		if err = r.read(b[1 : 2+id]); err != nil {
			return 0, nil, err
		}
		id = 64 + int(binary.LittleEndian.Uint16(b[1:]))
	}
	if r.streams[id] == nil {
		if len(r.streams) == maxChunkStreams {
			return 0, nil, fmt.Errorf("more than %d chunk streams", maxChunkStreams)
		}
		r.streams[id] = &chunkStream{}
	}
	return format, r.streams[id], nil
}

// header returns the stream of the next chunk, with space for its whole message.
func (r *chunkReader) header() (*chunkStream, error) {
	format, s, err := r.basicHeader()
	if err != nil {
		return nil, err
	}
	continues := s.body != nil
	if continues && format != 3 {
		return nil, errors.New("a message begins within another one")
	}
	b := r.scratch[:[...]int{11, 7, 3, 0}[format]]
	if err := r.read(b); err != nil {
		return nil, err
	}
	if format <= 2 {
		s.delta = uint24(b)
		s.extended = s.delta == extendedMark
	}
	if format <= 1 {
		s.size, s.kind = int(uint24(b[3:])), message.Type(b[6])
	}
	if s.extended {
		if err := r.read(r.scratch[:4]); err != nil {
			return nil, err
		}
		if format <= 2 { // format 3 only repeats it
			s.delta = binary.BigEndian.Uint32(r.scratch[:])
		}
	}
	if continues {
		return s, nil
	}
	if s.timestamp += s.delta; format == 0 {
		s.timestamp = s.delta
	}
	if r.reserved += s.size; r.reserved > r.limit {
		return nil, fmt.Errorf("a message of %d bytes exceeds the limit of %d KiB", s.size, r.limit>>10)
	}
	s.body = make([]byte, 0, s.size)
	return s, nil
}

func uint24(b []byte) uint32 { return uint32(b[0])<<16 | uint32(b[1])<<8 | uint32(b[2]) }

// control applies the messages that concern chunks (RTMP 1.0 §5.4).
func (r *chunkReader) control(m rawMessage) error {
	if len(m.body) != 4 {
		return nil
	}
	switch value := binary.BigEndian.Uint32(m.body); m.kind {
	case message.TypeSetChunkSize:
		if r.chunkSize = int(min(value, 1<<24)); value == 0 {
			return errors.New("the chunk size is 0")
		}
	case message.TypeAbortMessage:
		if s := r.streams[int(value)]; s != nil {
			r.release(s)
		}
	case message.TypeSetWindowAckSize:
		r.window = value
	default:
	}
	return nil
}
