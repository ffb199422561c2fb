// Package channeldata parses TURN's ChannelData messages (RFC 8656 §12.4), for the TURN server and
// for the media path, which bypasses that server once a route is established.
package channeldata

import "encoding/binary"

// HeaderSize is the size in bytes of the channel number and the length.
const HeaderSize = 4

// Is reports whether a datagram begins with the header of a ChannelData message (RFC 7983 §7).
func Is(b []byte) bool { return len(b) >= HeaderSize && b[0] >= 0x40 && b[0] <= 0x4f }

// Parse returns the channel and the data without padding. ok is false for a truncated message,
// and for a datagram of another kind.
func Parse(b []byte) (channel uint16, data []byte, ok bool) {
	if !Is(b) {
		return 0, nil, false
	}
	end := HeaderSize + int(binary.BigEndian.Uint16(b[2:]))
	if end > len(b) {
		return 0, nil, false
	}
	return binary.BigEndian.Uint16(b), b[HeaderSize:end], true
}
