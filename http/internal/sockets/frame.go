package sockets

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"
)

// frame makes a websocket frame of a server: final, binary, not masked (RFC
// 6455 §5.2). Servers mask nothing, so one frame serves any number of clients.
func frame(payload []byte) []byte { return append(frameFor(len(payload)), payload...) }

// mediaEventFrame is the frame of a PeerMessage with a media event. Each person in a
// room is sent one for each who comes, so that it is written at once and not in steps.
func mediaEventFrame(event []byte) []byte {
	const mediaEvent, data = 3, 1 // the fields' numbers
	inner := protowire.SizeTag(data) + protowire.SizeBytes(len(event))
	b := frameFor(protowire.SizeTag(mediaEvent) + protowire.SizeBytes(inner))
	b = protowire.AppendTag(b, mediaEvent, protowire.BytesType)
	b = protowire.AppendVarint(b, uint64(inner))
	b = protowire.AppendTag(b, data, protowire.BytesType)
	return protowire.AppendBytes(b, event)
}

// frameFor begins a frame with a payload of n bytes, and has room for it.
func frameFor(n int) []byte { return appendHeader(make([]byte, 0, maxHeader+n), n) }

const maxHeader = 10

func appendHeader(b []byte, n int) []byte {
	const finalBinary = 0x82
	switch {
	case n < 126:
		b = append(b, finalBinary, byte(n))
	case n <= 0xffff:
		b = binary.BigEndian.AppendUint16(append(b, finalBinary, 126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, finalBinary, 127), uint64(n))
	}
	return b
}

// Control frames.
const (
	pingFrame      = "\x89\x00"         // without payload
	goingAwayFrame = "\x88\x02\x03\xe9" // close, closeGoingAway
)

// payloadOf is the inverse of frame.
func payloadOf(f []byte) []byte {
	switch f[1] {
	case 126:
		return f[4:]
	case 127:
		return f[10:]
	}
	return f[2:]
}
