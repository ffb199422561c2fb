// Package prefetch loads objects into the CPU's cache before they are used.
//
// Forwarding one packet touches about thirty small objects, which have left the cache since the
// session's last packet. Following their pointers waits for one cache miss after the other. With
// their addresses in one list, the processor fetches them at the same time.
package prefetch

import (
	"reflect"
	"unsafe"
)

const lineSize = 64

// Range is the address of a cache line, plus a number of lines. The zero value is empty.
//
// The address is never dereferenced, and does not keep its object alive. A prefetch of any address is
// harmless, so an outdated Range only wastes time.
type Range uintptr

func newRange(p unsafe.Pointer, size uintptr) Range {
	if p == nil || size == 0 {
		return 0
	}
	offset := uintptr(p) % lineSize
	return Range(uintptr(p) - offset + min((offset+size+lineSize-1)/lineSize, lineSize-1))
}

// Of is the object that a pointer refers to. It is empty for nil, and for a value that is no pointer.
func Of(pointer any) Range {
	v := reflect.ValueOf(pointer)
	if v.Kind() != reflect.Pointer {
		return 0
	}
	return newRange(v.UnsafePointer(), v.Type().Elem().Size())
}

// Load begins to fetch some ranges, and does not wait for them.
func Load(ranges ...Range) { load(ranges) }

// Object begins to fetch one object.
func Object[T any](p *T) { Load(newRange(unsafe.Pointer(p), unsafe.Sizeof(*p))) }

// Set is a list of ranges, which ignores those that do not fit. The zero value is empty.
type Set struct {
	count  int
	ranges [55]Range
}

// Add adds the objects that some pointers refer to.
func (s *Set) Add(pointers ...any) {
	for _, p := range pointers {
		s.add(Of(p))
	}
}

// AddSlice adds the array behind a slice, up to its capacity or to the given number of elements.
func AddSlice[T any](s *Set, slice []T, most int) {
	s.add(newRange(unsafe.Pointer(unsafe.SliceData(slice)), uintptr(min(cap(slice), most))*unsafe.Sizeof(slice[0])))
}

func (s *Set) add(r Range) {
	if r != 0 && s.count < len(s.ranges) {
		s.ranges[s.count] = r
		s.count++
	}
}

// Load begins to fetch the ranges. The receiver may be nil.
func (s *Set) Load() {
	if s != nil {
		load(s.ranges[:s.count])
	}
}
