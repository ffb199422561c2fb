package arrivals

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// decode has Pion read all pending reports, and notes each packet's arrival in µs, or missing.
func decode(t *testing.T, l *Log, into map[uint16]int64) {
	for l.Pending() {
		var f rtcp.TransportLayerCC
		b := l.Report(new([MaxReport]byte), 9)
		if err := f.Unmarshal(b); err != nil || len(b) > MaxReport || len(b) != 4*int(f.Header.Length+1) || len(f.RecvDeltas) == 0 {
			t.Fatalf("% x: %v", b, err)
		}
		if f.SenderSSRC != 9 || f.MediaSSRC != 7 || f.FbPktCount != l.reports-1 {
			t.Fatal(f.String())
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
		at := int64(f.ReferenceTime) * 64_000
		for i, symbol := range symbols[:f.PacketStatusCount] {
			sequence := f.BaseSequenceNumber + uint16(i)
			if into[sequence] = missing; symbol != rtcp.TypeTCCPacketNotReceived {
				at += f.RecvDeltas[0].Delta
				into[sequence], f.RecvDeltas = at, f.RecvDeltas[1:]
			}
		}
	}
}

func TestReportsHaveEveryArrivalAndLoss(t *testing.T) {
	r := seed.Rand(t)
	for range 50 {
		var l Log
		got, want, now := map[uint16]int64{}, map[uint16]int64{}, int64(1)
		add := func(sequence uint16) {
			now += r.Int64N(int64(10 * time.Millisecond))
			if l.Add(7, sequence, now); want[sequence] == missing {
				want[sequence] = now / unit * 250
			}
		}
		first, loss, reportEvery := uint16(1<<16-r.IntN(3000)-1), r.Float64()/3, 1<<r.IntN(11)
		for i := range uint16(2000) {
			if want[first+i] = missing; i%1999 == 0 || r.Float64() > loss {
				add(first + i)
			}
			if i%500 == 499 {
				now += r.Int64N(int64(20 * time.Second))
			} else if i%500 > 10 && r.IntN(20) == 0 {
				add(first + i - uint16(r.IntN(10))) // late, or a duplicate
			}
			if r.IntN(reportEvery) == 0 {
				decode(t, &l, got)
			}
		}
		if decode(t, &l, got); !maps.Equal(got, want) {
			t.Fatalf("loss %.2f, a report every %d packets: the reports differ from the arrivals", loss, reportEvery)
		}
	}
}

func TestReportsContinueAfterAJump(t *testing.T) {
	for _, jump := range []uint16{1000, maxAhead, 40_000} {
		var l Log
		got := map[uint16]int64{}
		l.Add(7, 0, 0)
		decode(t, &l, got)
		l.Add(7, jump, int64(time.Second))
		if decode(t, &l, got); got[jump] != 1_000_000 {
			t.Errorf("after %d: %d µs", jump, got[jump])
		}
	}
}

func TestSteadyReportsAllocateNothing(t *testing.T) {
	var l Log
	n := 0
	if allocations := testing.AllocsPerRun(1000, func() {
		for range 20 {
			n++
			l.Add(7, uint16(n), int64(n)*int64(5*time.Millisecond))
		}
		l.Report(new([MaxReport]byte), 9)
	}); allocations != 0 || len(l.times) > 101 {
		t.Errorf("%v allocations, %d packets kept", allocations, len(l.times))
	}
}

// The input has three bytes for each packet: its number, and the time since the last one.
func FuzzLog(f *testing.F) {
	f.Add([]byte{0, 1, 2, 0, 9, 255, 0, 3, 1, 20, 0, 0, 200, 0, 7})
	f.Fuzz(func(t *testing.T, b []byte) {
		var l Log
		for now := int64(0); len(b) >= 3; b = b[3:] {
			now += int64(b[2]) * int64(b[2]) * unit
			if l.Add(7, uint16(b[0])<<8|uint16(b[1]), now); b[2]%2 == 1 {
				decode(t, &l, map[uint16]int64{})
			}
			if len(l.times) > maxAhead {
				t.Fatalf("%d packets kept", len(l.times))
			}
		}
	})
}
