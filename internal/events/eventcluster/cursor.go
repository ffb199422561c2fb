package eventcluster

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
)

// cursorVersion is a cursor's first number. Backends store cursors, so later releases must read it.
const cursorVersion = 1

// ErrCursor refuses a text that Cursor.String has not returned.
var ErrCursor = errors.New("not a cursor")

// Cursor is a reader's position in every stream. One time would not do, because a node that was
// unreachable has events that are older than those which the reader got meanwhile. The zero value is
// the beginning.
type Cursor struct {
	time time.Time // up to which the reader has got what the responding nodes had
	next map[eventlog.StreamID]uint64
}

// String returns a text that needs no escaping in a URL.
func (c Cursor) String() string {
	data := binary.AppendUvarint([]byte{cursorVersion}, uint64(c.time.UnixMicro()))
	for _, id := range slices.Sorted(maps.Keys(c.next)) {
		data = binary.AppendUvarint(binary.AppendUvarint(data, uint64(id)), c.next[id])
	}
	// The checksum detects a cursor that a database column has truncated.
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(data, crc32.ChecksumIEEE(data)))
}

// ParseCursor reads the result of String. An empty text is the beginning. ErrCursor.
func ParseCursor(text string) (Cursor, error) {
	if text == "" {
		return Cursor{}, nil
	}
	data, err := base64.RawURLEncoding.DecodeString(text)
	end := len(data) - crc32.Size
	if err != nil || end <= 0 || crc32.ChecksumIEEE(data[:end]) != binary.BigEndian.Uint32(data[end:]) {
		return Cursor{}, ErrCursor
	}
	var numbers []uint64
	for data = data[:end]; len(data) > 0; {
		n, size := binary.Uvarint(data)
		if size <= 0 {
			return Cursor{}, ErrCursor
		}
		numbers = append(numbers, n)
		data = data[size:]
	}
	if numbers[0] != cursorVersion || len(numbers)%2 != 0 {
		return Cursor{}, ErrCursor
	}
	c := Cursor{time.UnixMicro(int64(numbers[1])), map[eventlog.StreamID]uint64{}}
	for pair := range slices.Chunk(numbers[2:], 2) {
		c.next[eventlog.StreamID(pair[0])] = pair[1]
	}
	return c, nil
}
