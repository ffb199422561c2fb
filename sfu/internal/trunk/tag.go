package trunk

import (
	"encoding/binary"

	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	typeVideo = 96
	typeAudio = 111

	tagID      = 1
	tagSize    = 15
	headerSize = rtp.HeaderSize + 4 + 1 + tagSize
)

// tag is the one header extension of a packet on a trunk (RFC 8285 §4.2).
type tag struct {
	Stream
	sequence uint16 // in the lane; a repetition has that of the lost packet
	extended uint64 // in the variant, with its epoch
}

func appendHeader(b []byte, h rtp.Header, t tag) []byte {
	at := len(b)
	b = append(h.Append(b), 0xBE, 0xDE, 0, (1+tagSize)/4, tagID<<4|(tagSize-1), t.Variant)
	b[at] |= 0x10 // there is an extension
	b = binary.BigEndian.AppendUint32(b, t.Label)
	b = binary.BigEndian.AppendUint16(b, t.sequence)
	return binary.BigEndian.AppendUint64(b, t.extended)
}

func readTag(p *rtp.Packet) (tag, bool) {
	b := p.Extension(tagID)
	if len(b) != tagSize {
		return tag{}, false
	}
	return tag{Stream{binary.BigEndian.Uint32(b[1:]), b[0]}, binary.BigEndian.Uint16(b[5:]), binary.BigEndian.Uint64(b[7:])}, true
}
