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
	known [64]knownAtom
}

type knownAtom struct {
	atom     *plannedAtom
	position uint8
}

var marshalers = sync.Pool{New: func() any { return new(marshaler) }}

// maxKeptBuffer is the largest buffer that is used again. A larger one becomes the Raw's, unless it is mostly empty.
const maxKeptBuffer = 128 << 10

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
	return raw, located(err)
}

func (m *marshaler) finish(b []byte) *Raw {
	switch {
	case cap(b) <= maxKeptBuffer:
		m.buffer, b = b, appendLarge(nil, b)
	case cap(b) > 2*len(b):
		b = appendLarge(nil, b)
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

// plannedAtom is a key or the name of a struct, with what the struct's plan works out once.
type plannedAtom struct {
	atom Atom
	term Term // atom, allocated once
	hash uint32
}

func planAtom(a Atom) plannedAtom { return plannedAtom{a, a, hashAtom(a)} }

// hashAtom mixes the length with four bytes into an index of slots. Atoms that agree in those cost comparisons, at most one for each listed.
func hashAtom(a Atom) uint32 {
	n := len(a)
	if n == 0 {
		return 0
	}

	sample := uint32(a[0]) | uint32(a[n/2])<<8 | uint32(a[max(n-2, 0)])<<16 | uint32(a[n-1])<<24
	return (sample + uint32(n)) * 2654435761 >> 23
}

// planned appends an atom of a plan. Once it is listed, that needs no comparison of text.
func (m *marshaler) planned(b []byte, a *plannedAtom) ([]byte, error) {
	known := &m.known[a.hash%uint32(len(m.known))]
	if known.atom == a {
		return AppendAtomRef(b, known.position), nil
	}

	start := len(b)
	b, err := m.listed(b, a.atom, a.term)
	if err == nil && b[start] == tagAtomCacheRef {
		*known = knownAtom{a, b[start+1]}
	}
	return b, err
}

func (m *marshaler) atom(b []byte, a Atom) ([]byte, error) { return m.listed(b, a, nil) }

// word is atom for a constant.
func (m *marshaler) word(b []byte, a Atom) []byte {
	b, _ = m.atom(b, a)
	return b
}

// listed appends a reference to the atom list, or the atom itself once the list is full. term is nil, or a as a Term.
func (m *marshaler) listed(b []byte, a Atom, term Term) ([]byte, error) {
	h := hashAtom(a)
	for ; m.slots[h] != 0; h = (h + 1) % uint32(len(m.slots)) {
		if position := m.slots[h] - 1; m.atoms[position].(Atom) == a {
			return AppendAtomRef(b, position), nil
		}
	}

	switch {
	case !a.Valid():
		return nil, &ValueError{Err: atomError(a)}
	case len(m.atoms) == math.MaxUint8:
		return (&writer{}).atom(b, a)
	case term == nil:
		term = a
	}

	m.atoms = append(m.atoms, term)
	m.slots[h] = uint8(len(m.atoms))
	return AppendAtomRef(b, m.slots[h]-1), nil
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
	return k.set.repeats(k.b, start, key.Term)
}
