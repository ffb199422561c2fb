package rtp

import (
	"slices"
	"sync"
)

// blockSize is how much memory a slab asks the system for at a time.
const blockSize = 64 << 10

// slab cuts buffers of one size from blocks of memory outside the Go heap. The zero value
// is ready. It is asked only when the collector has emptied the pool in front of it.
type slab struct {
	mu     sync.Mutex
	blocks []*block // those with free buffers
}

type block struct {
	slab   *slab
	memory []byte
	free   []uint16 // offsets
	count  int
}

// buffer is a piece of a block. It is small, because each packet's cleanup keeps one on the heap.
type buffer struct {
	from   *block // nil: of the Go heap
	offset uint16
}

func (s *slab) take(size int) ([]byte, buffer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.blocks) == 0 {
		memory, err := allocate(blockSize)
		if err != nil {
			return make([]byte, size), buffer{}
		}
		b := &block{slab: s, memory: memory, count: blockSize / size, free: make([]uint16, blockSize/size)}
		for i := range b.free {
			b.free[i] = uint16(i * size)
		}
		s.blocks = append(s.blocks, b)
	}
	last := len(s.blocks) - 1
	b := s.blocks[last]
	offset := b.free[len(b.free)-1]
	if b.free = b.free[:len(b.free)-1]; len(b.free) == 0 {
		s.blocks = slices.Delete(s.blocks, last, last+1)
	}
	return b.memory[offset:][:size:size], buffer{b, offset}
}

// free returns the buffer of a packet that is unreachable. An empty block goes back to the system.
func (o buffer) free() {
	b := o.from
	if b == nil {
		return
	}
	s := b.slab
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(b.free) == 0 {
		s.blocks = append(s.blocks, b)
	}
	b.free = append(b.free, o.offset)
	if len(b.free) == b.count {
		s.blocks = slices.DeleteFunc(s.blocks, func(o *block) bool { return o == b })
		release(b.memory)
	}
}
