package accessunit_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/pion/rtp"
)

// Units assembles H264 access units from RTP packets, at most one for each packet. One goroutine
// uses it.
type Units struct {
	assembler accessunit.Assembler
	ready     [][][]byte
}

// Decode takes the next packet. It returns the access unit that the packet completes, or the reason why
// it dropped a packet or a unit. No NAL unit of the result is empty.
func (u *Units) Decode(h rtp.Header, payload []byte) ([][]byte, error) {
	err := u.assembler.Push(h, payload, func(unit [][]byte, _ uint32) {
		// A packet can end the previous unit, which had no marker, and its own.
		if len(u.ready) == 2 {
			u.ready = u.ready[1:]
		}
		u.ready = append(u.ready, unit)
	})
	if err != nil || len(u.ready) == 0 {
		return nil, err
	}
	unit := u.ready[0]
	u.ready[0], u.ready = nil, u.ready[1:]
	return unit, nil
}

// TestUnitsBoundFrames: a frame that never ends is dropped, and the next one arrives.
func TestUnitsBoundFrames(t *testing.T) {
	units := new(Units)
	_, err := units.Decode(rtp.Header{}, []byte{28, 0x85, 1})
	for n := uint16(1); err == nil && n < 20_000; n++ {
		_, err = units.Decode(rtp.Header{SequenceNumber: n}, []byte{28, 5}) // an empty fragment
	}
	if !errors.Is(err, accessunit.ErrFrameSize) {
		t.Fatalf("20,000 fragments: %v", err)
	}
	if unit, err := units.Decode(rtp.Header{Marker: true, Timestamp: 1}, []byte{0x65, 0x88}); len(unit) != 1 {
		t.Errorf("the next frame: %v, %v", unit, err)
	}
}

// FuzzUnits reads packets of a length byte, a byte of flags and a payload.
func FuzzUnits(f *testing.F) {
	f.Add([]byte("\x09\x00\x18\x00\x02\x67\x42\x00\x02\x68\xce\x03\x00\x7c\x85\x88\x03\x01\x7c\x45\x84"))
	f.Add([]byte("\x06\x03\x00\x00\x00\x01\x65\x88\x02\x05\x7c\xc5"))
	f.Fuzz(func(t *testing.T, data []byte) {
		units := new(Units)
		var h rtp.Header
		for len(data) >= 2 {
			size, flags := min(int(data[0]), len(data)-2), data[1]
			h.Marker, h.Timestamp, h.SequenceNumber = flags&1 != 0, h.Timestamp+uint32(flags&2), h.SequenceNumber+1+uint16(flags&4)
			unit, err := units.Decode(h, data[2:2+size])
			if unit != nil && (err != nil || len(unit) == 0 || slices.ContainsFunc(unit, func(nal []byte) bool { return len(nal) == 0 })) {
				t.Fatalf("%x, %v", unit, err)
			}
			data = data[2+size:]
		}
	})
}
