package etf

// maxAbridged is how many elements of a Raw are decoded to print its beginning.
const maxAbridged = 1 << 16

// abridged decodes the beginning of a Raw, and returns any other term as it is. The text about a large
// message that was refused must not cost the memory that refusing it has saved.
func abridged(t Term) Term {
	raw, ok := t.(*Raw)
	if !ok {
		return t
	}

	a := abridger{raw: raw, off: raw.from, left: maxAbridged}
	return a.term()
}

type abridger struct {
	raw       *Raw
	off, left int
}

func (a *abridger) term() Term {
	switch a.raw.b[a.off] {
	case tagSmallTuple, tagLargeTuple:
		return Tuple(a.elements(1))
	case tagList:
		return a.list()
	case tagMap:
		var m Map
		for parts := a.elements(2); len(parts) >= 2; parts = parts[2:] {
			m = append(m, MapEntry{parts[0], parts[1]})
		}
		return m
	}

	var t Term
	t, a.off = a.raw.termAt(a.off)
	if chars, ok := t.(List); ok {
		a.left -= len(chars)
	}
	return t
}

func (a *abridger) list() Term {
	elements := a.elements(1)
	if a.left <= 0 {
		return List(elements)
	}
	return flatten(ImproperList{Head: elements, Tail: a.term()})
}

// elements reads a container that has some terms for each of its count.
func (a *abridger) elements(each int) (elements []Term) {
	var n int
	n, a.off = head(a.raw.b, a.off)
	for len(elements) < n*each && a.left > 0 {
		a.left--
		elements = append(elements, a.term())
	}
	return elements
}
