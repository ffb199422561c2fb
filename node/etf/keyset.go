package etf

import (
	"bytes"
	"hash/maphash"
	"slices"
)

// keySet finds equal keys of a map.
type keySet struct {
	few        [smallMap][2]int // start and end of the keys so far
	n          int
	many       map[uint64]struct{}
	containers map[uint64]struct{}
	seed       maphash.Seed
}

// smallMap is the size up to which comparing all pairs is cheapest; it is also
// where the BEAM changes its own representation.
const smallMap = 32

func (s *keySet) init(n int) {
	if n > smallMap {
		s.many = make(map[uint64]struct{}, n)
		s.seed = maphash.MakeSeed()
	}
}

// repeats adds the key that begins at start and ends with b, and tells whether it was there before. Equal
// containers may be encoded differently, as maps in another order are, so their terms are compared.
func (s *keySet) repeats(b []byte, start int, term func() Term) bool {
	switch b[start] {
	case tagSmallTuple, tagLargeTuple, tagList, tagString, tagMap, tagNewFun, tagRecord:
	default:
		return s.seen(b, start, len(b))
	}

	if s.containers == nil {
		s.containers = map[uint64]struct{}{}
	}
	if s.seed == (maphash.Seed{}) {
		s.seed = maphash.MakeSeed()
	}

	h := s.hash(term())
	_, found := s.containers[h]
	s.containers[h] = struct{}{}
	return found
}

// hash is the same for terms that are Equal. The term must be one that can be encoded.
func (s *keySet) hash(t Term) uint64 {
	switch v := plain(t).(type) {
	case Tuple:
		return s.fold(tagSmallTuple, v...)
	case List:
		return s.fold(tagNil, v...)
	case ImproperList:
		return s.fold(s.fold(tagList, v.Head...), v.Tail)
	case Map:
		sum := uint64(tagMap)
		for _, e := range v {
			sum += s.fold(tagMap, e.Key, e.Value)
		}
		return sum
	case Fun:
		free := v.Free
		v.Free = nil
		return s.fold(s.hashEncoded(v), free...)
	case Record:
		values := v.Values
		v.Values = slices.Repeat([]Term{Nil}, len(values))
		return s.fold(s.hashEncoded(v), values...)
	}
	return s.hashEncoded(t)
}

func (s *keySet) fold(h uint64, terms ...Term) uint64 {
	for _, t := range terms {
		h = maphash.Comparable(s.seed, [2]uint64{h, s.hash(t)})
	}
	return h
}

func (s *keySet) hashEncoded(t Term) uint64 {
	b, _ := AppendBody(nil, t)
	return maphash.Bytes(s.seed, b)
}

// seen adds b[start:end] and tells whether it was there before. Of many keys
// 64-bit hashes with a secret seed are compared.
func (s *keySet) seen(b []byte, start, end int) bool {
	key := b[start:end]
	if s.many != nil {
		h := maphash.Bytes(s.seed, key)
		_, found := s.many[h]
		s.many[h] = struct{}{}
		return found
	}
	for _, k := range s.few[:s.n] {
		if k[1]-k[0] == len(key) && bytes.Equal(b[k[0]:k[1]], key) {
			return true
		}
	}
	s.few[s.n] = [2]int{start, end}
	s.n++
	return false
}

// hasDuplicate tells whether a key occurs twice in m.
func (m Map) hasDuplicate() bool {
	seen := make(map[string]struct{}, len(m))
	var b []byte
	for _, e := range m {
		var err error
		if b, err = AppendBody(b[:0], e.Key); err != nil {
			return true
		}
		if _, ok := seen[string(b)]; ok {
			return true
		}
		seen[string(b)] = struct{}{}
	}
	return false
}
