package loadtest

import (
	"encoding/binary"

	"github.com/pion/rtp"
)

// packet is what an SRTP packet shows without decryption.
type packet struct {
	rtp.Header
	size    int // of the datagram
	payload int // bytes after the header, with padding and authentication tag
}

// parse reports whether a datagram is RTP. The header's extensions refer to the datagram.
func (p *packet) parse(datagram []byte) bool {
	b := unwrap(datagram)
	if len(b) < 12 || b[0]>>6 != 2 || b[1] >= 192 && b[1] <= 223 {
		return false
	}
	n, err := p.Unmarshal(b)
	p.size, p.payload = len(datagram), len(b)-n
	return err == nil
}

// onlyPadding decides by size, because the padding's length is encrypted and Fjord pads media too.
// Servers probe with the largest padding, and fill a gap with the smallest.
func (p *packet) onlyPadding() bool {
	const largest, tagCM, tagGCM = 255, 10, 16
	return p.Padding && (p.payload == largest+tagCM || p.payload == largest+tagGCM || p.payload <= 1+tagGCM)
}

// unwrap takes the envelope of TURN off: that of a channel, or a Data indication (RFC
// 8656 §12.4, §11.5).
func unwrap(b []byte) []byte {
	if len(b) < 20 {
		return b
	}
	if b[0]>>6 == 1 {
		return b[4:min(len(b), 4+int(binary.BigEndian.Uint16(b[2:])))]
	}
	if b[0] != 0 || b[1] != 0x17 {
		return b
	}
	for a := b[20:]; len(a) >= 4; {
		size := int(binary.BigEndian.Uint16(a[2:]))
		if 4+size > len(a) {
			return b
		}
		if binary.BigEndian.Uint16(a) == 0x0013 { // DATA
			return a[4 : 4+size]
		}
		a = a[min(len(a), 4+(size+3)&^3):]
	}
	return b
}
