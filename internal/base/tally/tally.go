// Package tally counts numbered items of which several nodes may have copies, so that each counts once.
package tally

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"math"
	"slices"
)

// Item has the same name on every node.
type Item struct{ Stream, Seq uint64 }

// Set is a set of items, which never changes. It is stored and sent as ranges, so consecutive items take no space.
// The zero value is empty.
type Set struct {
	ranges []itemRange // sorted, and no two overlap or adjoin
}

type itemRange struct{ stream, first, last uint64 }

// Of makes a set of items in any order.
func Of(items ...Item) Set {
	ranges := make([]itemRange, len(items))
	for i, item := range items {
		ranges[i] = itemRange{item.Stream, item.Seq, item.Seq}
	}
	return joined(ranges)
}

// Union has the items of all sets.
func Union(sets ...Set) Set {
	var ranges []itemRange
	for _, s := range sets {
		ranges = append(ranges, s.ranges...)
	}
	return joined(ranges)
}

func joined(ranges []itemRange) (s Set) {
	slices.SortFunc(ranges, func(a, b itemRange) int {
		return cmp.Or(cmp.Compare(a.stream, b.stream), cmp.Compare(a.first, b.first))
	})
	for _, r := range ranges {
		end := len(s.ranges) - 1
		if end >= 0 && s.ranges[end].reaches(r) {
			s.ranges[end].last = max(s.ranges[end].last, r.last)
		} else {
			s.ranges = append(s.ranges, r)
		}
	}
	return s
}

// reaches reports whether no item lies between r and a range that does not begin before it.
func (r itemRange) reaches(next itemRange) bool {
	return r.stream == next.stream && (next.first <= r.last || next.first == r.last+1)
}

// Len is the number of items.
func (s Set) Len() (n int) {
	for _, r := range s.ranges {
		n += int(r.last-r.first) + 1
	}
	return n
}

// MarshalText is base64 of three varints for each range: the distances of its stream and of its first item from those
// of the range before, and its length less one. They may wrap around. The text goes between nodes, so it never changes.
func (s Set) MarshalText() ([]byte, error) {
	var data []byte
	var before itemRange
	for _, r := range s.ranges {
		for _, n := range [...]uint64{r.stream - before.stream, r.first - before.first, r.last - r.first} {
			data = binary.AppendUvarint(data, n)
		}
		before = r
	}
	return base64.StdEncoding.AppendEncode(nil, data), nil
}

var errMalformed = errors.New("malformed set of items")

// UnmarshalText reads the result of MarshalText.
func (s *Set) UnmarshalText(text []byte) error {
	data, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return err
	}

	var ranges []itemRange
	var r itemRange
	for len(data) > 0 {
		var numbers [3]uint64
		for i := range numbers {
			n, size := binary.Uvarint(data)
			if size <= 0 {
				return errMalformed
			}
			numbers[i], data = n, data[size:]
		}

		r.stream, r.first = r.stream+numbers[0], r.first+numbers[1]
		r.last = r.first + numbers[2]
		if r.last < r.first || numbers[2] >= math.MaxInt32 {
			return errMalformed
		}
		ranges = append(ranges, r)
	}
	*s = joined(ranges)
	return nil
}
