package channeldata

import (
	"bytes"
	"encoding/binary"
	"testing"
)

// FuzzParse checks that an accepted message encodes to the same bytes, and is refused without its last one.
func FuzzParse(f *testing.F) {
	f.Add([]byte{0x40, 1, 0, 3, 1, 2, 3, 0})
	f.Add([]byte{0x4f, 0xff, 0, 0})
	f.Add([]byte{0x40, 0, 0xff, 0xff, 1})
	f.Add([]byte{0x50, 0, 0, 1, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		channel, data, ok := Parse(b)
		if !ok {
			return
		}
		header := binary.BigEndian.AppendUint32(nil, uint32(channel)<<16|uint32(len(data)))
		if channel>>12 != 4 || !bytes.HasPrefix(b, append(header, data...)) {
			t.Fatalf("% x gives channel %#x and % x", b, channel, data)
		}
		if _, _, ok := Parse(b[:HeaderSize+len(data)-1]); ok {
			t.Fatalf("% x is accepted when truncated", b)
		}
	})
}
