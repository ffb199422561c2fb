package etf

import (
	"bytes"
	"slices"
)

// A Raw travels in an envelope of the protocol, such as {Tag, {ok, Value}} or [Ref, Module, Function, Args].
// These bounds keep the search for it cheap in a message that has none.
const (
	envelopeLevels   = 2
	envelopeElements = 4
)

// Decoded replaces a *Raw with its term, also in an envelope: two levels of tuples or lists with at most
// four elements. It returns any other term as it is.
func Decoded(t Term) Term { return decoded(t, envelopeLevels) }

func decoded(t Term, levels int) Term {
	if rawIn(t, levels) == nil {
		return t
	}
	if raw, ok := t.(*Raw); ok {
		return raw.Term()
	}

	elements := slices.Clone(envelope(t))
	for i, e := range elements {
		elements[i] = decoded(e, levels-1)
	}
	if _, ok := t.(Tuple); ok {
		return Tuple(elements)
	}
	return List(elements)
}

// RawIn finds the first *Raw that Decoded would replace, or nil.
func RawIn(t Term) *Raw { return rawIn(t, envelopeLevels) }

func rawIn(t Term, levels int) *Raw {
	if raw, ok := t.(*Raw); ok || levels == 0 {
		return raw
	}

	for _, e := range envelope(t) {
		if raw := rawIn(e, levels-1); raw != nil {
			return raw
		}
	}
	return nil
}

// envelope is nil for a term that is none.
func envelope(t Term) (elements []Term) {
	switch t := t.(type) {
	case Tuple:
		elements = t
	case List:
		elements = t
	}

	if len(elements) > envelopeElements {
		return nil
	}
	return elements
}

// Size is what a term counts in a queue: its EncodedSize, or about the memory of the Raw that RawIn
// finds. It is 0 for a Go value that is not a term.
func Size(t Term) int {
	if raw := RawIn(t); raw != nil {
		return raw.size()
	}

	size, _ := EncodedSize(t)
	return size
}

// Atoms are those that the bytes refer to by position, and must not be changed. An Encoder whose hook
// gives them the same positions copies the bytes. Any other has to decode them first.
func (r *Raw) Atoms() AtomTable { return r.atoms }

// raw appends a Raw. Received bytes may have what no node must be sent, such as the same key twice.
func (w *writer) raw(b []byte, r *Raw) ([]byte, error) {
	if !r.local || !w.hasAtoms(b, r.atoms) {
		return w.term(b, r.Term())
	}
	return w.splice(b, r)
}

// hasAtoms reports whether the hook refers to each atom by its position in a table.
func (w *writer) hasAtoms(b []byte, atoms AtomTable) bool {
	for i, atom := range atoms {
		out, err := w.atom(b, atom.(Atom))
		if err != nil || !bytes.Equal(out[len(b):], []byte{tagAtomCacheRef, uint8(i)}) {
			return false
		}
	}
	return true
}

// splice appends the bytes of a Raw, with its held terms in their places.
func (w *writer) splice(b []byte, r *Raw) (_ []byte, err error) {
	at := r.from
	for _, h := range r.held() {
		term := h.term
		if large, ok := term.([]byte); ok {
			term = Shared(large) // it is Marshal's own copy
		}

		if b, err = w.term(w.verbatim(b, r.b[at:h.at]), term); err != nil {
			return nil, err
		}
		at = h.at + heldSize
	}
	return w.verbatim(b, r.b[at:r.to]), nil
}
