package svc

import mathbits "math/bits"

// bits reads and writes fields, most significant bit first.
type bits struct {
	data  []byte
	at    int
	short bool // a read went past the end
}

func (r *bits) read(n int) uint8 { return uint8(r.readWide(n)) }

func (r *bits) readWide(n int) (value uint32) {
	if r.at+n > 8*len(r.data) {
		r.short = true
		return 0
	}
	for range n {
		value = value<<1 | uint32(r.data[r.at/8]>>(7-r.at%8)&1)
		r.at++
	}
	return value
}

// readBelow reads the non-symmetric encoding ns(n).
func (r *bits) readBelow(n int) int {
	width := mathbits.Len(uint(n))
	value, shorter := int(r.read(width-1)), 1<<width-n
	if value < shorter {
		return value
	}
	return value<<1 - shorter + int(r.read(1))
}

// write replaces n bits, which must exist, with the lowest of a value.
func (r *bits) write(n int, value uint32) {
	for ; n > 0; n-- {
		shift := 7 - r.at%8
		r.data[r.at/8] = r.data[r.at/8]&^(1<<shift) | byte(value>>(n-1)&1)<<shift
		r.at++
	}
}
