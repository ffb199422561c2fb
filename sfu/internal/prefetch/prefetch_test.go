package prefetch

import (
	"testing"
	"unsafe"
)

var memory [3 * lineSize * lineSize]byte

func TestRangesCoverTheirObjects(t *testing.T) {
	for offset := range lineSize {
		for _, size := range []int{1, lineSize, lineSize + 1, 1000} {
			var s Set
			AddSlice(&s, memory[offset:], size)
			first, last := uintptr(unsafe.Pointer(&memory[offset]))/lineSize, uintptr(unsafe.Pointer(&memory[offset+size-1]))/lineSize
			if r := uintptr(s.ranges[0]); r/lineSize != first || r%lineSize != last-first+1 {
				t.Fatalf("%d bytes at offset %d: %#x", size, offset, r)
			}
		}
	}
}

func TestSetIgnoresWhatItCannotLoad(t *testing.T) {
	var s Set
	if s.Add(nil, (*int)(nil), 1, "text", &struct{}{}); s.count != 0 {
		t.Errorf("%d ranges", s.count)
	}
	for range 2 * len(s.ranges) {
		s.Add(&memory)
	}
	if s.count != len(s.ranges) || s.ranges[0]%lineSize != lineSize-1 {
		t.Errorf("%d ranges of %d lines", s.count, s.ranges[0]%lineSize)
	}
	s.ranges[0], s.ranges[1] = lineSize+1, 0 // an unmapped address must not fault
	s.Load()
	(*Set)(nil).Load()
}
