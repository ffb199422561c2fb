package etf

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"
)

// marshaler writes a Raw. Its methods take the bytes so far, and return them with one more term.
type marshaler struct {
	buffer []byte
	extras extras
	copies bool // a large []byte too, because the Raw outlives the call

	atoms AtomTable
	slots [512]uint8 // the atoms by their hash, with open addressing: a position plus one
}

var marshalers = sync.Pool{New: func() any { return new(marshaler) }}

// maxKeptBuffer is the largest buffer that is used again. A larger one becomes the Raw's.
const maxKeptBuffer = 4 << 20

func marshal(v any, copies bool) (*Raw, error) {
	m := marshalers.Get().(*marshaler)
	m.copies = copies

	var raw *Raw
	b, err := m.any(m.buffer[:0], v, encodeDepth)
	if err == nil {
		raw = m.finish(b)
	}

	clear(m.atoms)
	*m = marshaler{buffer: m.buffer, atoms: m.atoms[:0]}
	marshalers.Put(m)
	return raw, err
}

func (m *marshaler) finish(b []byte) *Raw {
	if cap(b) <= maxKeptBuffer {
		m.buffer, b = b, appendLarge(nil, b)
	}

	raw := &Raw{b: b, to: len(b), local: true}
	if len(m.atoms) > 0 {
		raw.atoms = slices.Clone(m.atoms)
	}
	if m.extras.held != nil || m.extras.bytesAt != nil {
		raw.extras = new(m.extras)
	}
	return raw
}

// written is the term that begins at an offset and ends with b. It is valid until more is written.
func (m *marshaler) written(b []byte, from int) *Raw {
	return &Raw{b: b, from: from, to: len(b), atoms: m.atoms, local: true, extras: &m.extras}
}

// unwrite takes back what begins at an offset.
func (m *marshaler) unwrite(b []byte, from int) []byte {
	held := m.extras.held
	m.extras.held = held[:len(held)-len(m.written(b, from).held())]

	kept, _ := slices.BinarySearch(m.extras.bytesAt, from)
	m.extras.bytesAt = m.extras.bytesAt[:kept]
	return b[:from]
}

// hashedAtom is an atom with its hash, which a struct's plan works out once.
type hashedAtom struct {
	atom Atom
	hash uint32
	term Term // atom, allocated once; may be nil
}

func hashed(a Atom) hashedAtom { return hashedAtom{a, hashAtom(a), a} }

// hashAtom mixes the length with four bytes. Atoms that agree in those cost comparisons, at most one for each listed.
func hashAtom(a Atom) uint32 {
	n := len(a)
	if n == 0 {
		return 0
	}

	sample := uint32(a[0]) | uint32(a[n/2])<<8 | uint32(a[max(n-2, 0)])<<16 | uint32(a[n-1])<<24
	return (sample + uint32(n)) * 2654435761 >> 23
}

func (m *marshaler) atom(b []byte, a Atom) ([]byte, error) {
	return m.hashedAtom(b, hashedAtom{atom: a, hash: hashAtom(a)})
}

// word is atom for a constant.
func (m *marshaler) word(b []byte, a Atom) []byte {
	b, _ = m.atom(b, a)
	return b
}

// hashedAtom appends a reference to the atom list, or the atom itself once the list is full.
func (m *marshaler) hashedAtom(b []byte, a hashedAtom) ([]byte, error) {
	for h := a.hash; ; h++ {
		slot := &m.slots[h%uint32(len(m.slots))]
		if *slot == 0 {
			return m.newAtom(b, a, slot)
		}
		if m.atoms[*slot-1].(Atom) == a.atom {
			return AppendAtomRef(b, *slot-1), nil
		}
	}
}

func (m *marshaler) newAtom(b []byte, a hashedAtom, slot *uint8) ([]byte, error) {
	switch {
	case !a.atom.Valid():
		return nil, &ValueError{Err: atomError(a.atom)}
	case len(m.atoms) == math.MaxUint8:
		return (&writer{}).atom(b, a.atom)
	case a.term == nil:
		a.term = a.atom
	}

	m.atoms = append(m.atoms, a.term)
	*slot = uint8(len(m.atoms))
	return AppendAtomRef(b, *slot-1), nil
}

func (m *marshaler) string(b []byte, s string) []byte {
	if len(s) >= apartFrom {
		return m.holdValid(b, s)
	}
	return append(binary.BigEndian.AppendUint32(append(b, tagBinary), uint32(len(s))), s...)
}

func (m *marshaler) bytes(b, p []byte) ([]byte, error) {
	if len(p) < apartFrom {
		m.extras.bytesAt = append(m.extras.bytesAt, len(b))
		return appendBinary(b, p)
	}

	if m.copies {
		p = appendLarge(nil, p)
	}
	return m.holdValid(b, p), nil
}

// hold keeps a term as it is. It must be one that can be sent.
func (m *marshaler) hold(b []byte, t Term) ([]byte, error) {
	check := writer{depth: encodeDepth, apart: func(_, _ []byte) {}}
	if _, err := check.term(b, t); err != nil {
		return nil, &ValueError{Err: err}
	}
	return m.holdValid(b, t), nil
}

func (m *marshaler) holdValid(b []byte, t Term) []byte {
	index := len(m.extras.held)
	m.extras.held = append(m.extras.held, heldTerm{len(b), t})
	return binary.BigEndian.AppendUint32(append(b, tagHeld), uint32(index))
}

// writtenKeys are the keys of one map, as they will be on the wire.
type writtenKeys struct {
	set keySet
	b   []byte
}

func newWrittenKeys(n int) *writtenKeys {
	k := new(writtenKeys)
	k.set.init(n)
	return k
}

// repeats adds a key, and reports whether it was there before.
func (k *writtenKeys) repeats(key *Raw) bool {
	start := len(k.b)
	k.b, _ = (&writer{depth: encodeDepth}).splice(k.b, key) // hold has checked its terms
	return k.set.seen(k.b, start, len(k.b))
}
