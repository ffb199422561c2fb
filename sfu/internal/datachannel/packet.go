package datachannel

import (
	"encoding/binary"
	"hash/crc32"
	"iter"
)

// Chunk types (RFC 9260 §3.2, RFC 6525, RFC 3758).
const (
	chunkData         = 0
	chunkInit         = 1
	chunkInitAck      = 2
	chunkSack         = 3
	chunkHeartbeat    = 4
	chunkHeartbeatAck = 5
	chunkAbort        = 6
	chunkShutdown     = 7
	chunkShutdownAck  = 8
	chunkCookieEcho   = 10
	chunkCookieAck    = 11
	chunkReconfig     = 130
	chunkForwardTSN   = 192
)

// Parameter types.
const (
	paramCookie        = 7
	paramResetRequest  = 13
	paramResetResponse = 16
	paramAddStreams    = 17
	paramExtensions    = 0x8008
	paramForwardTSN    = 0xc000
)

// Flags of a DATA chunk.
const (
	flagEnd = 1 << iota
	flagBegin
	flagUnordered
	flagImmediate
)

// flagReflected is the T bit of ABORT.
const flagReflected = 1

const (
	packetHeader = 12
	dataHeader   = 16
	// fragmentSize keeps a DTLS record under 1,200 bytes. All nodes must agree on it, because the
	// target of a move gives the fragments the TSNs that they had at the source.
	fragmentSize = 1132
	packetSize   = packetHeader + dataHeader + fragmentSize
	defaultPorts = 5000<<16 | 5000
)

func u16(b []byte) uint16 { return binary.BigEndian.Uint16(b) }
func u32(b []byte) uint32 { return binary.BigEndian.Uint32(b) }

// after compares serial numbers.
func after(a, b uint32) bool { return int32(a-b) > 0 }

// elements yields chunks or parameters with their headers, up to the first that is malformed.
func elements(b []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for len(b) >= 4 {
			n := int(u16(b[2:]))
			if n < 4 || n > len(b) || !yield(b[:n:n]) {
				return
			}
			b = b[min((n+3)&^3, len(b)):]
		}
	}
}

func words(values ...uint32) []byte {
	b := make([]byte, 0, 4*len(values))
	for _, v := range values {
		b = binary.BigEndian.AppendUint32(b, v)
	}
	return b
}

func padded(size int) int { return (size + 3) &^ 3 }

func pad(b []byte) []byte { return append(b, make([]byte, -len(b)&3)...) }

// parameter pads all parts but the last, whose padding does not count in the length.
func parameter(kind uint16, parts ...[]byte) []byte {
	b := words(uint32(kind) << 16)
	for _, part := range parts {
		b = append(pad(b), part...)
	}
	binary.BigEndian.PutUint16(b[2:], uint16(len(b)))
	return b
}

func chunk(kind byte, parts ...[]byte) []byte { return parameter(uint16(kind)<<8, parts...) }

func packet(ports, tag uint32, chunks []byte) []byte {
	return sealPacket(pad(append(appendHeader(make([]byte, 0, packetHeader+padded(len(chunks))), ports, tag), chunks...)))
}

func appendHeader(b []byte, ports, tag uint32) []byte {
	return append(binary.BigEndian.AppendUint64(b, uint64(ports)<<32|uint64(tag)), 0, 0, 0, 0)
}

// sealPacket sets the checksum.
func sealPacket(b []byte) []byte {
	binary.LittleEndian.PutUint32(b[8:], crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)))
	return b
}

// initChunk is an INIT or INIT ACK. It does not offer interleaving, so the fragments of a message
// have consecutive TSNs.
func initChunk(kind byte, tag, window, tsn uint32, cookie []byte) []byte {
	return chunk(kind, words(tag, window, 0xffffffff, tsn),
		parameter(paramForwardTSN), cookie, parameter(paramExtensions, []byte{chunkReconfig, chunkForwardTSN}))
}
