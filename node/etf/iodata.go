package etf

import (
	"math"
	"unicode/utf8"
)

// flattener is iolist_to_binary for the list at a cursor.
type flattener struct {
	*cursor
	out        []byte
	codePoints bool // integers are those, and not bytes
	nested     bool // the list has had something else than integers
}

// flatten reads a list of integers, or iodata. It consumes nothing if it fails.
func (u *unmarshaler) flatten(codePoints bool) ([]byte, bool) {
	at := u.mark()
	f := flattener{cursor: &u.cursor, out: []byte{}, codePoints: codePoints}
	if !f.data(encodeDepth) || (f.nested && !u.iodata) {
		u.reset(at)
		return nil, false
	}

	u.fit |= FitConverted
	if f.nested {
		u.fit |= FitFlattened
	}
	return f.out, true
}

// data appends a binary, or a list of binaries, integers and such lists, whose tail may be a binary.
func (f *flattener) data(depth int) bool {
	if p, ok := f.binary(); ok {
		f.out, f.nested = appendLarge(f.out, p), true
		return true
	}

	n, ok := f.open()
	switch {
	case !ok || depth == 0:
		return false
	case n == 0:
		return f.endList()
	}

	for range n {
		if !f.element(depth - 1) {
			return false
		}
	}
	return f.data(depth - 1)
}

func (f *flattener) binary() ([]byte, bool) {
	if f.tag() == tagBinary {
		return f.view(), true
	}
	return f.bytes()
}

// open is list that also takes a decoded improper list, and a []string.
func (f *flattener) open() (n int, ok bool) {
	if f.tag() != tagHeld {
		return f.list()
	}

	switch l := f.peek().(type) {
	case ImproperList:
		f.replace(l.Tail)
		f.push(l.Head)
		return len(l.Head), true
	case []string:
		f.replace(plain(l))
	}
	return f.list()
}

func (f *flattener) element(depth int) bool {
	n, isInt := f.int()
	switch {
	case !isInt:
		f.nested = true
		return f.data(depth)
	case f.codePoints:
		f.out = utf8.AppendRune(f.out, rune(n))
		return 0 <= n && n <= utf8.MaxRune && utf8.ValidRune(rune(n))
	}

	f.out = append(f.out, byte(n))
	return 0 <= n && n <= math.MaxUint8
}
