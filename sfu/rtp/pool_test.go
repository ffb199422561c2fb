package rtp

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// Packets have room for what was asked, share nothing, and give their memory back to the
// system when nobody needs it any more.
func TestPool(t *testing.T) {
	var pool Pool
	random := rand.New(rand.NewPCG(1, 2))
	var held []*Packet
	for i := range 20_000 {
		if len(held) > 500 || (len(held) > 0 && random.IntN(3) == 0) {
			at := random.IntN(len(held))
			p := held[at]
			if b := p.Bytes(); !bytes.Equal(b, bytes.Repeat(b[:1], len(b))) {
				t.Fatal("two packets share memory")
			}
			if random.IntN(10) > 0 {
				p.Release() // else it is lost, as a bug may lose it
			}
			held = slices.Delete(held, at, at+1)
			continue
		}
		size := 1 + random.IntN(MaxSize)
		p := pool.Fit(size)
		if n := len(p.Buffer()); n < size || n >= size+sizeStep || n > MaxSize {
			t.Fatalf("a packet for %d bytes has room for %d", size, n)
		}
		p.SetSize(size)
		copy(p.Buffer(), bytes.Repeat([]byte{byte(i)}, size))
		held = append(held, p)
	}
	if n := len(pool.Fit(MaxSize + 1).Buffer()); n != MaxSize {
		t.Errorf("the largest packet has room for %d bytes, want %d", n, MaxSize)
	}
	for _, p := range held {
		p.Release()
	}
	clear(held)
	blocks := func() (n int) {
		for i := range pool.sizes {
			s := pool.sizes[i].slab.Load()
			s.mu.Lock()
			n += len(s.blocks)
			s.mu.Unlock()
		}
		return n
	}
	for end := time.Now().Add(wait.Timeout); blocks() > 0; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d blocks of memory are never given back", blocks())
		}
		runtime.GC()
	}
}
