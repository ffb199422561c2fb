package etf

import (
	"encoding/binary"
	"math"
	"math/big"
	"reflect"
	"slices"
)

// cursor reads a term piece by piece, for the rules of ToGo. Its source is valid bytes, a decoded term,
// or both: the stack has terms that come before the unread bytes. A method that reports false has
// consumed nothing.
type cursor struct {
	raw   *Raw // nil if the source is a decoded term
	b     []byte
	off   int
	stack []Term // the last one is the next
}

// mark is the place of a term, to return to while that term is being read.
type mark struct {
	off, stacked int
	top          Term
}

func (c *cursor) mark() mark {
	m := mark{off: c.off, stacked: len(c.stack)}
	if m.stacked > 0 {
		m.top = c.stack[m.stacked-1]
	}
	return m
}

func (c *cursor) reset(m mark) {
	c.off, c.stack = m.off, c.stack[:m.stacked]
	if m.stacked > 0 {
		c.stack[m.stacked-1] = m.top
	}
}

// at is the term at a mark, for an error that may never be printed. A *Raw may have a wrong end.
func (c *cursor) at(m mark) Term {
	switch {
	case m.stacked > 0:
		return m.top
	case m.off == c.raw.from:
		return c.raw
	}
	return c.raw.part(m.off, c.raw.to)
}

// tag is that of the next term, and tagHeld if that is on the stack.
func (c *cursor) tag() byte {
	if len(c.stack) > 0 {
		return tagHeld
	}
	return c.b[c.off]
}

// peek decodes the next term whole, and leaves it to be read.
func (c *cursor) peek() Term {
	if len(c.stack) == 0 {
		var t Term
		t, c.off = c.raw.termAt(c.off)
		c.stack = append(c.stack, t)
	}

	top := &c.stack[len(c.stack)-1]
	if raw, ok := (*top).(*Raw); ok {
		*top = raw.Term()
	}
	return *top
}

// replace puts another term in the place of the one that peek has returned.
func (c *cursor) replace(t Term) { c.stack[len(c.stack)-1] = t }

func (c *cursor) skip() {
	if len(c.stack) > 0 {
		c.stack = c.stack[:len(c.stack)-1]
		return
	}
	if c.b[c.off] == tagAtomCacheRef { // as most nil values and names are
		c.off += 2
		return
	}
	c.off = c.raw.end(c.off)
}

func (c *cursor) term() Term {
	t := c.peek()
	c.skip()
	return t
}

// take consumes the next term if as accepts it.
func take[T any](c *cursor, as func(Term) (T, bool)) (T, bool) {
	v, ok := as(c.peek())
	if ok {
		c.skip()
	}
	return v, ok
}

func (c *cursor) atom() (Atom, bool) {
	switch {
	case c.tag() == tagAtomCacheRef:
		c.off += 2
		return c.raw.atoms[c.b[c.off-1]].(Atom), true
	case c.mayBeAtom():
		return take(c, AsAtom)
	}
	return "", false
}

// mayBeAtom is false if the tag shows that the next term is none.
func (c *cursor) mayBeAtom() bool {
	switch c.tag() {
	case tagAtomCacheRef, tagHeld, tagSmallAtomUTF8, tagAtomUTF8, tagSmallAtom, tagAtom:
		return true
	}
	return false
}

// isContainer is true if the tag shows a tuple, a list or a map, which may be too large to decode in vain.
func (c *cursor) isContainer() bool {
	switch c.tag() {
	case tagSmallTuple, tagLargeTuple, tagList, tagMap:
		return true
	}
	return false
}

// mayBe is false if the tag shows a container that does not decode to type t.
func (c *cursor) mayBe(t reflect.Type) bool {
	switch c.tag() {
	case tagSmallTuple, tagLargeTuple:
		return t == reflect.TypeFor[Tuple]()
	case tagList:
		return t == reflect.TypeFor[List]() || t == reflect.TypeFor[ImproperList]()
	case tagMap:
		return t == reflect.TypeFor[Map]()
	}
	return true
}

// peekAtom is atom that leaves it to be read.
func (c *cursor) peekAtom() (Atom, bool) {
	at := c.mark()
	a, ok := c.atom()
	c.reset(at)
	return a, ok
}

func (c *cursor) isAtom() bool {
	_, ok := c.peekAtom()
	return ok
}

// isNil reports whether the next term is nil or undefined.
func (c *cursor) isNil() bool {
	if c.tag() == tagAtomCacheRef {
		return isNil(c.raw.atoms[c.b[c.off+1]])
	}
	return c.mayBeAtom() && isNil(c.peek())
}

func (c *cursor) takeNil() bool {
	if !c.isNil() {
		return false
	}
	c.skip()
	return true
}

func (c *cursor) int() (int64, bool) {
	switch c.tag() {
	case tagSmallInt:
		c.off += 2
		return int64(c.b[c.off-1]), true
	case tagInt:
		c.off += 5
		return int64(int32(binary.BigEndian.Uint32(c.b[c.off-4:]))), true
	case tagHeld, tagSmallBig, tagLargeBig:
		return take(c, AsInt)
	}
	return 0, false
}

func (c *cursor) bigInt() (*big.Int, bool) {
	if c.isContainer() {
		return nil, false
	}
	return take(c, bigInt)
}

func (c *cursor) float() (float64, bool) {
	switch c.tag() {
	case tagNewFloat:
		c.off += 9
		return math.Float64frombits(binary.BigEndian.Uint64(c.b[c.off-8:])), true
	case tagHeld, tagFloat:
		return take(c, func(t Term) (float64, bool) {
			f, ok := t.(float64)
			return f, ok
		})
	}
	return 0, false
}

// view consumes the binary that tag has announced. The result is a part of the bytes.
func (c *cursor) view() []byte {
	size, from := head(c.b, c.off)
	c.off = from + size
	return c.b[from:c.off:c.off]
}

// string reads a binary.
func (c *cursor) string() (string, bool) {
	switch c.tag() {
	case tagBinary:
		return string(c.view()), true
	case tagHeld, tagBitBinary:
		return take(c, AsString)
	}
	return "", false
}

// bytes reads a binary.
func (c *cursor) bytes() ([]byte, bool) {
	switch c.tag() {
	case tagBinary:
		return c.raw.own(c.view()), true
	case tagHeld, tagBitBinary:
		return take(c, AsBinary)
	}
	return nil, false
}

// open consumes the head of the tuple, list or map that tag has announced.
func (c *cursor) open() (n int) {
	n, c.off = head(c.b, c.off)
	return n
}

func (c *cursor) push(terms []Term) {
	start := len(c.stack)
	c.stack = append(c.stack, terms...)
	slices.Reverse(c.stack[start:])
}

// tuple opens a tuple, whose n elements come next.
func (c *cursor) tuple() (n int, ok bool) {
	switch c.tag() {
	case tagSmallTuple, tagLargeTuple:
		return c.open(), true
	case tagHeld:
		t, ok := take(c, func(t Term) (Tuple, bool) { return AsTuple(t, -1) })
		c.push(t)
		return len(t), ok
	}
	return 0, false
}

// list opens a list, whose n elements come next, and then what endList reads.
func (c *cursor) list() (n int, ok bool) {
	switch c.tag() {
	case tagNil:
		return 0, true // it is its own tail
	case tagList:
		return c.open(), true
	case tagHeld, tagString:
		l, ok := c.peek().(List)
		if ok {
			c.replace(List(nil))
			c.push(l)
		}
		return len(l), ok
	}
	return 0, false
}

// endList reports false for an improper list.
func (c *cursor) endList() bool {
	switch c.tag() {
	case tagNil:
		c.off++
		return true
	case tagHeld:
		_, proper := c.term().(List)
		return proper
	}
	return false
}

// mapping opens a map, whose n keys come next, each before its value.
func (c *cursor) mapping() (n int, ok bool) {
	switch c.tag() {
	case tagMap:
		return c.open(), true
	case tagHeld:
		m, ok := take(c, AsMap)
		for _, e := range slices.Backward(m) {
			c.stack = append(c.stack, e.Value, e.Key)
		}
		return len(m), ok
	}
	return 0, false
}

// entries are those of a map or of a keyword list.
type entries struct {
	n       int
	keyword bool
}

// entries opens a map or a list. Call nextEntry before each key, and endEntries behind the last value.
func (c *cursor) entries() (entries, bool) {
	if n, ok := c.mapping(); ok {
		return entries{n: n}, true
	}

	n, ok := c.list()
	return entries{n: n, keyword: true}, ok
}

// nextEntry reports false if the list is no keyword list.
func (c *cursor) nextEntry(e entries) bool { return !e.keyword || c.keywordPair() }

func (c *cursor) keywordPair() bool {
	n, _ := c.tuple()
	return n == 2 && c.isAtom()
}

func (c *cursor) endEntries(e entries) bool { return !e.keyword || c.endList() }

// structName looks ahead for the module of the Elixir struct that comes next. It is "" for other terms.
func (c *cursor) structName() Atom {
	defer c.reset(c.mark())

	e, _ := c.entries()
	for range e.n {
		if !c.nextEntry(e) {
			break
		}

		key, _ := c.peekAtom()
		c.skip()
		if key == structKey {
			name, _ := c.atom()
			return name
		}
		c.skip()
	}
	return ""
}
