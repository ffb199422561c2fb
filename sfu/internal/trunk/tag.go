package trunk

import (
	"encoding/binary"

	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	typeVideo = 96
	typeAudio = 111

	tagID     = 1
	tagSize   = 15
	maxHeader = rtp.HeaderSize + 4 + 2 + tagSize + 2 + rtp.MaxExtension + 3
)

// DescriptorID is the ID of the header extension that carries AV1's dependency descriptor.
const DescriptorID = 2

// tag is the header extension of every packet on a trunk (RFC 8285 §4.2).
type tag struct {
	Stream
	sequence uint16 // in the lane; a repetition has that of the lost packet
	extended uint64 // in the variant, with its epoch
}

// appendHeader writes a header with the tag, and with a dependency descriptor if there is one.
func appendHeader(b []byte, h rtp.Header, t tag, descriptor []byte) []byte {
	data := [tagSize]byte{t.Variant}
	binary.BigEndian.PutUint32(data[1:], t.Label)
	binary.BigEndian.PutUint16(data[5:], t.sequence)
	binary.BigEndian.PutUint64(data[7:], t.extended)
	own := rtp.HeaderExtension{ID: tagID, Data: data[:]}
	if len(descriptor) == 0 {
		return h.AppendWith(b, own)
	}
	return h.AppendWith(b, own, rtp.HeaderExtension{ID: DescriptorID, Data: descriptor})
}

func readTag(p *rtp.Packet) (tag, bool) {
	b := p.Extension(tagID)
	if len(b) != tagSize {
		return tag{}, false
	}
	return tag{Stream{binary.BigEndian.Uint32(b[1:]), b[0]}, binary.BigEndian.Uint16(b[5:]), binary.BigEndian.Uint64(b[7:])}, true
}
