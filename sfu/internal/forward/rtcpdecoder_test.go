package forward

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/rtcp"
)

// randomFeedback reports on packets with loss, reordering and pauses.
func randomFeedback(t testing.TB, seed uint64) []byte {
	t.Helper()
	r, recorder := rand.New(rand.NewPCG(seed, 0)), twcc.NewRecorder(1)
	sequence, at := uint16(r.IntN(60_000)), int64(1e7)
	for range 1 + r.IntN(100) {
		sequence, at = sequence+1, at+r.Int64N(3000)
		if seed&1 != 0 && r.IntN(5) == 0 {
			sequence += uint16(r.IntN(20))
		}
		if seed&2 != 0 && r.IntN(10) == 0 {
			at += r.Int64N(200_000) - 50_000
		}
		recorder.Record(2, sequence, at)
	}
	b, err := rtcp.Marshal(recorder.BuildFeedbackPacket())
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// flattened is a packet whatever its division into chunks.
func flattened(p rtcp.Packet) any {
	f, ok := p.(*rtcp.TransportLayerCC)
	if !ok {
		return p
	}
	var symbols []uint16
	for _, chunk := range f.PacketChunks {
		switch c := chunk.(type) {
		case *rtcp.RunLengthChunk:
			symbols = append(symbols, slices.Repeat([]uint16{c.PacketStatusSymbol}, int(c.RunLength))...)
		case *rtcp.StatusVectorChunk:
			symbols = append(symbols, c.SymbolList...)
		}
	}
	flat := *f
	flat.PacketChunks = nil
	return []any{flat, symbols[:f.PacketStatusCount]}
}

func TestRTCPDecoderAgreesWithPion(t *testing.T) {
	var d rtcpDecoder
	report := []byte{0x80, 201, 0, 1, 0, 0, 0, 7}
	for seed := range uint64(500) {
		b := slices.Concat(report, randomFeedback(t, seed), randomFeedback(t, seed+1))
		want, err := rtcp.Unmarshal(b)
		if got := d.decode(b); err != nil || !slices.EqualFunc(got, want, func(a, b rtcp.Packet) bool { return reflect.DeepEqual(flattened(a), flattened(b)) }) {
			t.Fatalf("seed %d: %v, want %v, %v", seed, got, want, err)
		}
		if got := d.decode(b[:len(b)-1]); got != nil {
			t.Fatalf("seed %d: a truncated packet gives %v", seed, got)
		}
	}
}

func TestRTCPDecoderAllocatesNothingForFeedback(t *testing.T) {
	var d rtcpDecoder
	b := randomFeedback(t, 3)
	if n := testing.AllocsPerRun(100, func() { d.decode(b) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func FuzzRTCPDecoder(f *testing.F) {
	for seed := range uint64(4) {
		f.Add(randomFeedback(f, seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var d rtcpDecoder
		if d.decode(b); len(d.deltas) > len(b) || len(d.runs) > 7*len(b) {
			t.Errorf("%d deltas and %d runs from %d bytes", len(d.deltas), len(d.runs), len(b))
		}
	})
}
