package etf

import (
	"encoding/binary"
	"math"
	"unicode/utf8"
)

// invalid is the offset that a scanner returns for bytes that it does not accept.
const invalid = -1

// scanner finds the end of a term without decoding it. What it accepts, a reader with the same limits
// accepts too. It names no cause: for that, decode the bytes.
type scanner struct {
	b        []byte
	atoms    AtomTable
	elements int  // that may still come
	local    bool // the bytes are a marshaler's

	usesAtoms bool
	chained   bool // a list is written in several parts, or has a part without elements
}

// terms returns the offset behind the n terms that begin at off, or invalid.
func (s *scanner) terms(off, n, depth int) int {
	b := s.b
	for ; n > 0; n-- {
		if uint(off) >= uint(len(b)) {
			return invalid
		}

		switch b[off] {
		case tagAtomCacheRef:
			if off+1 == len(b) || int(b[off+1]) >= len(s.atoms) {
				return invalid
			}
			s.usesAtoms = true
			off += 2
		case tagSmallInt:
			off += 2
		case tagInt:
			off += 5
		case tagNil:
			off++
		case tagBinary:
			size := s.count(off)
			if size == invalid {
				return invalid
			}
			off += 5 + size
		case tagSmallTuple, tagLargeTuple, tagList, tagMap:
			off = s.container(off, depth)
		default:
			off = s.other(off, depth)
		}
	}

	if off > len(b) {
		return invalid
	}
	return off
}

// count reads the four bytes behind the tag at off. It is invalid if that many bytes do not follow them.
func (s *scanner) count(off int) int {
	left := len(s.b) - off - 5
	if left < 0 {
		return invalid
	}

	n := binary.BigEndian.Uint32(s.b[off+1:])
	if uint64(n) > uint64(left) {
		return invalid
	}
	return int(n)
}

func (s *scanner) container(off, depth int) int {
	tag, n := s.b[off], invalid
	switch {
	case tag != tagSmallTuple:
		n, off = s.count(off), off+5
	case off+1 < len(s.b):
		n, off = int(s.b[off+1]), off+2
	}
	if tag == tagMap {
		n *= 2
	}
	if n < 0 || n > s.elements || depth == 0 {
		return invalid
	}

	s.elements -= n
	off = s.terms(off, n, depth-1)
	if tag != tagList || off == invalid {
		return off
	}
	return s.tail(off, n, depth-1)
}

// tail scans the tail of a list of n elements.
func (s *scanner) tail(off, n, depth int) int {
	if off == len(s.b) {
		return invalid
	}

	tag := s.b[off]
	s.chained = s.chained || n == 0 || tag == tagList || tag == tagString
	if tag == tagNil {
		return off + 1
	}
	return s.terms(off, 1, depth)
}

// other scans a term that is less frequent. It leaves the rare ones to a reader.
func (s *scanner) other(off, depth int) int {
	tag, rest := s.b[off], s.b[off+1:]
	switch {
	case tag == tagHeld && s.local:
		return off + heldSize
	case tag == tagNewFloat && len(rest) >= 8:
		f := math.Float64frombits(binary.BigEndian.Uint64(rest))
		if !math.IsNaN(f) && !math.IsInf(f, 0) {
			return off + 9
		}
	case tag == tagSmallBig && len(rest) >= 2:
		return off + 3 + int(rest[0])
	case tag == tagSmallAtomUTF8 && len(rest) > 0 && len(rest) > int(rest[0]):
		if size := int(rest[0]); utf8.Valid(rest[1 : 1+size]) {
			return off + 2 + size
		}
	case tag == tagNewPid && len(rest) > 0 && rest[0] == tagAtomCacheRef:
		return s.behindNode(off+1, 3)
	case tag == tagNewerRef && len(rest) > 2 && rest[2] == tagAtomCacheRef:
		if words := int(binary.BigEndian.Uint16(rest)); words > 0 && words <= maxRefWords {
			return s.behindNode(off+3, 1+words)
		}
	}

	r := reader{b: s.b, off: off, table: s.atoms, depth: depth, elements: s.elements, noCopy: true}
	if _, err := r.term(); err != nil {
		return invalid
	}
	s.elements, s.usesAtoms = r.elements, true
	return r.off
}

// behindNode scans the node of an identifier, and the 32-bit words that follow it.
func (s *scanner) behindNode(off, words int) int {
	if off = s.terms(off, 1, 0); off == invalid {
		return invalid
	}
	return off + 4*words
}
