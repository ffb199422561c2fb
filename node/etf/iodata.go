package etf

import (
	"math"
	"unicode/utf8"
)

// flattenIodata is iolist_to_binary for a list.
func flattenIodata(t Term) ([]byte, bool) {
	return appendNested([]byte{}, t, encodeDepth, func(b []byte, n int64) ([]byte, bool) {
		return append(b, byte(n)), 0 <= n && n <= math.MaxUint8
	})
}

// flattenChardata is flattenIodata whose integers are code points.
func flattenChardata(t Term) (string, bool) {
	b, ok := appendNested(nil, t, encodeDepth, func(b []byte, n int64) ([]byte, bool) {
		return utf8.AppendRune(b, rune(n)), 0 <= n && n <= utf8.MaxRune && utf8.ValidRune(rune(n))
	})
	return string(b), ok
}

// appendNested appends a binary, or a list of binaries, integers and such lists, whose tail may be a binary.
func appendNested(b []byte, t Term, depth int, appendInt func([]byte, int64) ([]byte, bool)) (_ []byte, ok bool) {
	var elements []Term
	var tail Term
	switch t := t.(type) {
	case List:
		elements = t
	case []string:
		elements, _ = AsList(t)
	case ImproperList:
		elements, tail = t.Head, t.Tail
	default:
		p, ok := AsBinary(t)
		return appendLarge(b, p), ok
	}
	if depth == 0 {
		return nil, false
	}

	for _, e := range elements {
		if n, isInt := AsInt(e); isInt {
			b, ok = appendInt(b, n)
		} else {
			b, ok = appendNested(b, e, depth-1, appendInt)
		}
		if !ok {
			return nil, false
		}
	}

	if tail == nil {
		return b, true
	}
	return appendNested(b, tail, depth-1, appendInt)
}
