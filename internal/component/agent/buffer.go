package agent

const blockSize = 16 << 10

// buffer is the bytes of a queue. It keeps them in blocks, so that its memory stays close to the
// size that the budget counts.
type buffer struct {
	blocks [][]byte
	length int
	front  []byte
}

func (b *buffer) size() int { return b.length }
func (b *buffer) clear()    { *b = buffer{} }

func (b *buffer) write(data []byte) {
	b.length += len(data)
	for len(data) > 0 {
		if n := len(b.blocks); n == 0 || len(b.blocks[n-1]) == cap(b.blocks[n-1]) {
			b.blocks = append(b.blocks, make([]byte, 0, blockSize))
		}
		last := &b.blocks[len(b.blocks)-1]
		n := min(len(data), cap(*last)-len(*last))
		*last, data = append(*last, data[:n]...), data[n:]
	}
}

// peek returns up to n bytes, which are valid until the next call.
func (b *buffer) peek(n int) []byte {
	b.front = b.front[:0]
	for i := 0; i < len(b.blocks) && len(b.front) < n; i++ {
		b.front = append(b.front, b.blocks[i][:min(len(b.blocks[i]), n-len(b.front))]...)
	}
	return b.front
}

// next is peek, and removes the bytes.
func (b *buffer) next(n int) []byte {
	data := b.peek(n)
	b.length -= len(data)
	for left := len(data); left > 0; {
		taken := min(left, len(b.blocks[0]))
		left -= taken
		if b.blocks[0] = b.blocks[0][taken:]; cap(b.blocks[0]) == 0 {
			b.blocks[0] = nil
			b.blocks = b.blocks[1:]
		}
	}
	return data
}
