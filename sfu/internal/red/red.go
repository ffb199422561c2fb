// Package red reads and writes redundant audio payloads (RFC 2198), and chooses how much
// redundancy a loss rate needs. Nothing here allocates.
package red

import (
	"encoding/binary"
	"errors"
)

// ErrMalformed means that the block headers of a payload do not match its length.
var ErrMalformed = errors.New("malformed RED payload")

const (
	// MaxDistance is the largest number of earlier packets that Fjord repeats in one payload.
	MaxDistance = 3
	// MaxBlocks is the largest number of redundant blocks that Parse returns.
	MaxBlocks = 9

	headerSize = 4
	maxOffset  = 1<<14 - 1
	maxLength  = 1<<10 - 1
	// maxPayload keeps a packet below the MTU of tunnels and TURN.
	maxPayload = 1100
)

// Block is one encoding in a RED payload.
type Block struct {
	PayloadType uint8
	Offset      uint32 // RTP ticks before the packet's timestamp
	Data        []byte
}

// Payload is a parsed RED payload. Its blocks point into the parsed bytes.
type Payload struct {
	Primary Block
	blocks  [MaxBlocks]Block
	count   int
}

// Redundant returns the redundant blocks, oldest first. Of more than MaxBlocks it has the newest.
func (p *Payload) Redundant() []Block { return p.blocks[:p.count] }

// Parse reads a RED payload into p. Error: ErrMalformed.
func (p *Payload) Parse(b []byte) error {
	p.count = 0
	end := 0 // of the redundant blocks' headers
	for end < len(b) && b[end]&0x80 != 0 {
		end += headerSize
	}
	if end >= len(b) {
		return ErrMalformed
	}
	data := b[end+1:]
	for at := 0; at < end; at += headerSize {
		word := binary.BigEndian.Uint32(b[at:])
		length := int(word & maxLength)
		if length > len(data) {
			p.count = 0
			return ErrMalformed
		}
		if end-at <= MaxBlocks*headerSize {
			p.blocks[p.count] = Block{PayloadType: b[at] & 0x7f, Offset: word >> 10 & maxOffset, Data: data[:length]}
			p.count++
		}
		data = data[length:]
	}
	p.Primary = Block{PayloadType: b[end], Data: data}
	return nil
}

// Size is the length of the payload that Append writes.
func Size(redundant []Block, primary Block) int {
	size := 1 + len(primary.Data)
	for _, b := range redundant {
		size += headerSize + len(b.Data)
	}
	return size
}

// Fits reports whether a block can be added to a payload of the given size.
func Fits(b Block, size int) bool {
	return b.Offset > 0 && b.Offset <= maxOffset && len(b.Data) > 0 && len(b.Data) <= maxLength &&
		size+headerSize+len(b.Data) <= maxPayload
}

// Append writes a RED payload. The redundant blocks come oldest first, and each must pass Fits.
func Append(dst []byte, redundant []Block, primary Block) []byte {
	for _, b := range redundant {
		dst = binary.BigEndian.AppendUint32(dst, uint32(0x80|b.PayloadType)<<24|b.Offset<<10|uint32(len(b.Data)))
	}
	dst = append(dst, primary.PayloadType&0x7f)
	for _, b := range redundant {
		dst = append(dst, b.Data...)
	}
	return append(dst, primary.Data...)
}

// Distance is how many earlier packets each packet must repeat so that about 0.1 % of the
// audio stays lost when a share of the packets (0 to 1) is lost at random.
func Distance(loss float64) int {
	switch {
	case loss < 0.005:
		return 0
	case loss < 0.03:
		return 1
	case loss < 0.10:
		return 2
	}
	return MaxDistance
}
