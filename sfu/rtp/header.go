package rtp

import "encoding/binary"

// Header is the header of a packet that is sent.
type Header struct {
	PayloadType uint8
	Marker      bool
	Padding     bool
	Sequence    uint16
	Timestamp   uint32
	SSRC        uint32

	// TransportID is the id (1–14) of the transport-wide sequence number's
	// extension, 0: none, and TransportSequence its value
	// (draft-holmer-rmcat-transport-wide-cc-extensions-01 §2).
	TransportID       uint8
	TransportSequence uint16
}

// MaxHeader is the size in bytes of the largest header that Append writes.
const MaxHeader = HeaderSize + 8

// Append writes the header behind dst.
func (h Header) Append(dst []byte) []byte {
	first := byte(0x80)
	if h.Padding {
		first |= 0x20
	}
	if h.TransportID != 0 {
		first |= 0x10
	}
	second := h.PayloadType & 0x7f
	if h.Marker {
		second |= 0x80
	}
	dst = append(dst, first, second)
	dst = binary.BigEndian.AppendUint16(dst, h.Sequence)
	dst = binary.BigEndian.AppendUint32(dst, h.Timestamp)
	dst = binary.BigEndian.AppendUint32(dst, h.SSRC)
	if h.TransportID == 0 {
		return dst
	}
	dst = append(dst, 0xBE, 0xDE, 0, 1, h.TransportID<<4|1)
	dst = binary.BigEndian.AppendUint16(dst, h.TransportSequence)
	return append(dst, 0)
}

// HeaderExtension is a header extension of 1 to MaxExtension bytes.
type HeaderExtension struct {
	ID   uint8
	Data []byte
}

// MaxExtension is the size in bytes of the largest header extension (RFC 8285 §4.3).
const MaxExtension = 255

// AppendWith writes the header with more extensions, in the two-byte form if one needs it.
func (h Header) AppendWith(dst []byte, more ...HeaderExtension) []byte {
	wide := false
	for _, e := range more {
		wide = wide || e.ID > 14 || len(e.Data) > 16
	}
	transport, at := h.TransportID, len(dst)
	h.TransportID = 0
	dst = append(h.Append(dst), 0xBE, 0xDE, 0, 0)
	dst[at] |= 0x10
	from := len(dst)
	if wide {
		binary.BigEndian.PutUint16(dst[from-4:], twoByteProfile)
	}
	if transport != 0 {
		dst = binary.BigEndian.AppendUint16(appendElement(dst, transport, 2, wide), h.TransportSequence)
	}
	for _, e := range more {
		dst = append(appendElement(dst, e.ID, len(e.Data), wide), e.Data...)
	}
	for (len(dst)-from)%4 != 0 {
		dst = append(dst, 0)
	}
	binary.BigEndian.PutUint16(dst[from-2:], uint16((len(dst)-from)/4))
	return dst
}

func appendElement(dst []byte, id uint8, size int, wide bool) []byte {
	if wide {
		return append(dst, id, byte(size))
	}
	return append(dst, id<<4|byte(size-1))
}

// paddings are those of 0 to 3 bytes: the last byte says how many (RFC 3550 §5.1).
var paddings = [...]string{"", "\x01", "\x00\x02", "\x00\x00\x03"}

// Padding is what brings a payload to the size of the others in its frame, if that takes only a few
// bytes. Browsers cut frames into packets that differ by one.
func Padding(size, even int) string {
	if missing := even - size; missing > 0 && missing < len(paddings) {
		return paddings[missing]
	}
	return ""
}
