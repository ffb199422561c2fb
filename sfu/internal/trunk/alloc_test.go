//go:build linux && !race

package trunk

import (
	"testing"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// TestHopAllocatesNothing counts both ends.
func TestHopAllocatesNothing(t *testing.T) {
	arrived := make(chan uint64, 1)
	near := connect(t, func(_ Stream, run []*rtp.Packet) { arrived <- run[0].Extended })
	var pool rtp.Pool
	p, header := pool.Get(), rtp.Header{Marker: true}
	must(t, p.Set(append(header.Append(nil), make([]byte, 1100)...)))
	frame, history := []*rtp.Packet{p}, rtp.NewHistory(16)
	n := testing.AllocsPerRun(2000, func() {
		p.Extended++
		out := transport.NewBatch(true)
		near.Send(Stream{Label: 1}, history, frame, out)
		out.Release()
		if got := <-arrived; got != p.Extended {
			t.Fatalf("packet %d came as %d", p.Extended, got)
		}
	})
	if n != 0 {
		t.Errorf("%v allocations per packet", n)
	}
}
